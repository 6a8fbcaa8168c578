#pragma once
// Leader election. The leader is the holder of an ordinary lease.
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "redlease/client.hpp"
#include "redlease/export.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {

/// Waits for the lease, calls `work` on this thread, and releases the lease when `work` has returned. If the lease was
/// lost meanwhile, it waits for the lease again and calls `work` anew. It returns after a stop request on `stop`, or
/// when `work` returns while this process is still the leader and LeaseOptions::stop_before has not been reached.
///
/// The work gets the guard. It should check held() before each step. After a long pause of the process, held() is false
/// at once, whereas the guard's stop_token() stops only when another thread has noticed the loss. That token also stops
/// on `stop`. The guard's fence is the number of this leader's term.
///
/// LeaseOptions::label is what followers see, such as an address. LeaseOptions::wait limits each wait for the lease.
/// Here its default of zero means no limit. LeaseOptions::long_lived is always set. To have a leader replaced when its
/// work hangs, set LeaseOptions::progress_timeout, and let the work call Guard::report_progress(), also while it is
/// idle.
///
/// If `work` throws LeaseLost, or a std::system_error with Errc::lost or Errc::unknown_outcome as `write(...).value()`
/// does, that counts as a loss. The write may have been done, so see "Applying an update only once" in
/// docs/protecting-data.md before the next term redoes it. Once the lease is lost or the stop token has stopped, the
/// same goes for every Errc but `command_failed`. Any other exception is passed on, after the release.
///
/// Throws as LeaseGuard's constructor does if a limited wait ends, or if waiting cannot help, as with a wrong password.
/// An outage of the server does not end a wait that has no limit.
REDLEASE_EXPORT void run_as_leader(const Client&, const LeaseKey&, LeaseOptions, const std::stop_token& stop,
                                   const std::function<void(const LeaseGuard&)>& work);

/// Who led when the server replied.
struct Leader {
  std::string label;    ///< the leader's LeaseOptions::label, such as its address
  std::string holder;   ///< the leader's "host:pid"; it may be empty if its lock has no fence
  FencingToken term{};  ///< its fence, which is above that of each earlier leader; 0 if it has none
  /// Compares all members.
  friend bool operator==(const Leader&, const Leader&) = default;
};

/// Asks the server who leads now, and returns an empty optional if nobody does. Takes at most
/// ClientOptions::call_timeout. Throws std::invalid_argument if prefix and name together are no valid LeaseKey.
REDLEASE_EXPORT Result<std::optional<Leader>> current_leader(const Client&, const LeaseKey&);

/// Calls `on_change` on this thread with the current leader, or with std::nullopt if nobody leads. It does so once at
/// the start, and then after each change, until `stop`.
///
/// It sends one request per `interval`, so it may miss a leader whose term is shorter than that. If requests fail, it
/// assumes that the last known leader still leads until that leader's lease would have expired, and then reports
/// std::nullopt.
///
/// Throws std::system_error if a request fails and asking again cannot help. Throws std::invalid_argument unless the
/// interval is 1 ms to 24 h. Exceptions from `on_change` are passed on.
REDLEASE_EXPORT void watch_leader(const Client&, const LeaseKey&, const std::stop_token& stop,
                                  const std::function<void(const std::optional<Leader>&)>& on_change,
                                  Millis interval = Millis(250));

}  // namespace redlease::inline v0
