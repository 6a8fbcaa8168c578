#pragma once
#include <map>
#include <string>
#include <utility>

#include "call.hpp"
#include "history.hpp"
#include "redlease/observer.hpp"

namespace redlease::sim {

/// Checks that a guard's on_lost callback is called if the guard is lost, and is never called twice. This object must
/// outlive the guard.
class OnLostCheck {
 public:
  explicit OnLostCheck(const Call& call) : call_(call) {}

  LeaseOptions added_to(LeaseOptions options) {
    options.on_lost = [this](LossCause) {
      if (std::exchange(was_called_, true)) report("twice");
    };
    return options;
  }

  /// Call it when the work finds that its guard is lost. In half of the cases, it waits briefly and checks that on_lost
  /// is called although the guard has not been released yet.
  void on_loss() {
    is_lost_ = true;
    if (one_in(2)) return;
    // Sleep in several steps. If the process is paused meanwhile, a single sleep would end as soon as the process
    // resumes, before the library has had time to call on_lost.
    for (int step = 0; step < 5; ++step) sleep_for(2ms);
    if (!was_called_) report("too late, or never");
  }

  void after_release() const {
    if (is_lost_ && !was_called_) report("after the release, or never");
  }

 private:
  [[noreturn]] void report(std::string_view when) const {
    report_violation("loss", call_.key, fmt::format("of {}: on_lost is called {}", call_.actor, when));
  }

  const Call& call_;
  bool is_lost_{false};
  bool was_called_{false};
};

/// Checks that a Client reports each lost lease to its observers exactly once. It tells leases apart by their fences.
class LostEventCheck final : public Observer {
 public:
  void on_event(const Event& event) noexcept override {
    if (!event.fence) return;
    Counts& counts = leases_[{std::string(event.key), *event.fence}];
    switch (event.kind) {
      case Event::Kind::acquired: ++counts.grants; break;
      case Event::Kind::lost: ++counts.losses; break;
      case Event::Kind::released:
      case Event::Kind::release_failed:
      case Event::Kind::abandoned:
        if (!event.loss) ++counts.other_endings;
        break;
      default: break;
    }
  }

  /// Call it when the Client has been destroyed, so that all its leases have ended and all events have been reported.
  void finish() const {
    for (const auto& [lease, counts] : leases_) {
      // An adoption can give a lease a new fence, for which there is no `acquired` event.
      if (counts.grants == 0) continue;
      if (counts.losses <= counts.grants && counts.losses + counts.other_endings >= counts.grants) continue;
      report_violation("loss", lease.first,
                       fmt::format("with fence {} has {} `lost` events", to_integer(lease.second), counts.losses));
    }
  }

 private:
  struct Counts {
    int grants{0};  // after a loss of data, a fence_floor can give the same fence again
    int losses{0};
    int other_endings{0};
  };
  std::map<std::pair<std::string, FencingToken>, Counts> leases_;
};

}  // namespace redlease::sim
