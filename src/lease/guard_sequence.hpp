#pragma once
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include "redlease/guard_set.hpp"
#include "wait.hpp"

namespace redlease::inline v0::detail {

using StopCallback = std::stop_callback<std::function<void()>>;

// Sorts the names. Throws std::invalid_argument for a request that is invalid, or unsound at this store.
REDLEASE_EXPORT void prepare_request(Core&, Wanted&, const LeaseOptions&);

// For work that has not begun: the release will free the names at once.
REDLEASE_EXPORT void waive_min_hold(GuardSet<LeaseGuard>&) noexcept;

// Acquires the guards of one request, name by name, all or none. `Guard`: LeaseGuard or AsyncGuard. The caller runs
// each Wait on the loop, and calls the other members without its lock.
template <class Guard>
class GuardSequence {
 public:
  using Outcome = BasicAsyncResult<GuardSet<Guard>>;

  // The request is prepared, and outlives this. `stop` ends the waits; the loss of an earlier name stops it too.
  GuardSequence(std::shared_ptr<Core>, const Wanted&, const LeaseOptions&, std::stop_source stop);
  // Gives back what it has not returned.
  ~GuardSequence();

  Wait& wait() noexcept { return *wait_; }
  // Call it when wait() has ended. Empty: there is another one.
  std::optional<Outcome> advance();

 private:
  void begin_wait(Millis limit);
  std::shared_ptr<Notice> make_notice() const;
  std::optional<Outcome> earlier_loss() const;

  const std::shared_ptr<Core> core_;
  const Wanted& wanted_;
  const LeaseOptions& options_;
  const Deadline give_up_;
  std::stop_source stop_;
  std::optional<Wait> wait_;
  std::vector<Guard> guards_;

  // Only for several names.
  std::stop_source lost_{std::nostopstate};
  std::shared_ptr<std::atomic<bool>> on_lost_armed_;
  const StopCallback on_loss_;
};

// As acquire_guards, with the outcome as a value. `on_wait` is told each name before it is requested.
REDLEASE_EXPORT BasicAsyncResult<GuardSet<LeaseGuard>> acquire_guard_set(
    Client&, Wanted, const LeaseOptions&, const std::stop_token&,
    const std::function<void(const LeaseKey&)>& on_wait = {});

}  // namespace redlease::inline v0::detail
