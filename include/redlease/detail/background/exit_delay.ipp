#include "redlease/detail/background/exit_delay.hpp"

#include <atomic>
#include <cstddef>
#include <cstdlib>
#include <thread>

#include "redlease/detail/base/process_wide.hpp"

namespace redlease::inline v0::detail {
namespace {

struct ExitDelays {
  std::atomic<std::size_t> count{0};
  std::atomic<Millis> limit{Millis(0)};
  std::atomic<bool> needs_handler{true};
  std::atomic<bool> has_exit_begun{false};
  LeaseClock::duration waited{};  // only the exiting thread uses this
};

// The exit handler. It polls and takes no lock, because the program may call exit() from a callback on the very thread
// that the handler waits for. That must cost no more than the limit.
void wait_for_exit_delays() {
  auto& delays = process_wide<ExitDelays>();
  delays.has_exit_begun = true;
  // Once the time is used up, the handler is not registered again. Otherwise a thread that goes on releasing leases
  // could keep the process from ending.
  if (delays.waited >= delays.limit.load()) return;
  // The destructors of static objects that run after this handler may queue more releases. The first of those registers
  // the handler anew, and exit() calls it as soon as that destructor has returned.
  delays.needs_handler = true;
  while (delays.count > 0 && delays.waited < delays.limit.load()) {
    const Deadline before = LeaseClock::now();
    std::this_thread::sleep_for(Millis(1));
    delays.waited += LeaseClock::now() - before;
  }
}

}  // namespace

ExitDelay::ExitDelay(Millis limit) noexcept {
  auto& delays = process_wide<ExitDelays>();
  Millis longest = delays.limit;
  while (longest < limit) {
    if (delays.limit.compare_exchange_weak(longest, limit)) break;
  }
  ++delays.count;
  // exit() runs handlers and destructors in the reverse order of their registration. The handler is registered as late
  // as possible, so that the observers hear of the releases before the static objects that they use are destroyed.
  if (delays.needs_handler.exchange(false)) (void)std::atexit(wait_for_exit_delays);
}

ExitDelay::~ExitDelay() { --process_wide<ExitDelays>().count; }

bool ExitDelay::has_exit_begun() noexcept { return process_wide<ExitDelays>().has_exit_begun; }

}  // namespace redlease::inline v0::detail
