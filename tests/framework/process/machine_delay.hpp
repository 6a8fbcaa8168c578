#pragma once
// Calls through a quorum Client, and how long they take on a machine that may be busy.
#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "framework/servers/quorum_servers.hpp"
#include "framework/stopwatch.hpp"
#include "redlease/client.hpp"

namespace redlease::inline v0 {

/// How much longer than asked a thread of this process slept: a busy machine delays other threads about as much.
/// What it oversleeps by less than `usual` is not counted.
class MachineDelay {
 public:
  explicit MachineDelay(LeaseClock::duration usual = {}) : usual_(usual) {}
  LeaseClock::duration total() const { return LeaseClock::duration(total_.load()); }

 private:
  const LeaseClock::duration usual_;
  std::atomic<LeaseClock::rep> total_{0};
  std::jthread thread_{[this](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const Stopwatch watch;
      std::this_thread::sleep_for(Millis(1));
      const LeaseClock::duration late = watch.elapsed() - Millis(1);
      if (late > usual_) total_ += late.count();
    }
  }};
};

/// What went wrong, as text; empty if the lease was acquired.
inline std::string failure_of(BasicAcquireResult<Lease> result) {
  return std::move(result).match(
      [](Lease) { return std::string(); }, [](const Busy&) { return std::string("busy"); },
      [](const Unknown& why) { return "unknown: " + why.error.code.message() + ": " + why.error.detail; },
      [](const Unavailable& why) { return "unavailable: " + why.error.code.message() + ": " + why.error.detail; });
}

inline bool mentions(const std::string& text, const std::string& what) { return text.find(what) != text.npos; }

inline std::string text_of(const Error& error) { return error.code.message() + ": " + error.detail; }

}  // namespace redlease::inline v0
