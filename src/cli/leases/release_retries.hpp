#pragma once
// Lets the tool wait for a failed release to be repeated before it exits. The commands in run.cpp and acquire.cpp call
// release() on the main thread, while the Client may deliver events on its own threads.
#include <functional>
#include <mutex>
#include <set>
#include <string>

#include "cli/input/context.hpp"
#include "redlease/observer.hpp"

namespace redlease::cli {

/// Releases leases for a command that is about to exit, and keeps the process alive if the server is unreachable at
/// that moment.
///
/// A Client repeats a failed release in the background, but only until the Client is destroyed. If the tool exited at
/// once, a short restart of the server would leave the name busy for the rest of its ttl. So this class sends no
/// retries of its own, and only waits for those of the Client. It must be an observer of that Client to learn when they
/// succeed.
class ReleaseRetries final : public Observer {
 public:
  /// For how long the tool waits for a release to succeed if the server is unreachable when the work is over.
  static constexpr Millis max_time{30'000};

  /// The result of a release and its retries.
  struct Report {
    ReleaseOutcome first_try;  ///< what the library's release has returned
    /// Whether the lease may still be held, because the server has confirmed neither the first try nor a retry.
    bool may_be_held;
  };

  explicit ReleaseRetries(const Context& context) : context_(context) {}

  /// Calls `first_try`, which releases a lease or a guard. If that fails for a temporary reason, this function tells
  /// the user and waits until the Client has released all names, `until` has come, or a signal tells the tool to stop.
  Report release(const std::function<ReleaseOutcome()>& first_try, Deadline until);

  void on_event(const Event&) noexcept override;

 private:
  void wait_for_retries(Deadline until) const;
  bool is_retrying() const;

  const Context& context_;
  mutable std::mutex mutex_;
  std::set<std::string> failed_;     // the names whose first try has failed, and for which a retry may help
  std::set<std::string> withdrawn_;  // the names that a retry has released
  std::string reason_;               // why the last of the names in `failed_` has failed
  bool is_refused_{false};           // whether a first try has failed for a permanent reason
};

}  // namespace redlease::cli
