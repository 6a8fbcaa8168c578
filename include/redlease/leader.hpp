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

/// Waits for the lease, calls `work` on this thread, and releases when it has returned. After a loss it queues again.
/// Returns after `stop`, or when `work` returns although it still leads.
///
/// The work gets the guard. It should check held() before each step: after a pause of the process, that is false at
/// once, while another thread has yet to stop the token. The guard's stop_token() also stops on `stop`, and its fence
/// is the number of the term. LeaseOptions::label is what followers see, such as an address. LeaseOptions::wait limits
/// each candidacy. Here its default of zero means no limit.
///
/// A LeaseLost from `work` counts as a loss; other exceptions pass, after the release. Throws as LeaseGuard's
/// constructor if a limited wait ends or waiting cannot help, as with a wrong password. Outages do not end it.
REDLEASE_EXPORT void run_as_leader(const Client&, const LeaseKey&, LeaseOptions, const std::stop_token& stop,
                                   const std::function<void(const LeaseGuard&)>& work);

/// Who led when the server replied.
struct Leader {
  std::string label;    ///< the leader's LeaseOptions::label, such as its address
  std::string holder;   ///< the leader's "host:pid"; empty if it does not use this library
  FencingToken term{};  ///< its fence, which is above that of each earlier leader; 0 if it uses another library
  /// Compares all members.
  friend bool operator==(const Leader&, const Leader&) = default;
};

/// Asks the server who leads now, and returns an empty optional if nobody does. Takes at most
/// ClientOptions::call_timeout. Throws std::invalid_argument if prefix and name together are no valid LeaseKey.
REDLEASE_EXPORT Result<std::optional<Leader>> current_leader(const Client&, const LeaseKey&);

/// Calls `on_change` on this thread with the leader or none: first at the start, then after each change, until `stop`.
///
/// It sends one request per `interval`, so it may skip a shorter term. During an outage it reports none when a request
/// fails after the last known leader's lease would have ended.
///
/// Throws std::system_error if asking again cannot help, std::invalid_argument
/// unless the interval is 1 ms to 24 h, and what `on_change` throws.
REDLEASE_EXPORT void watch_leader(const Client&, const LeaseKey&, const std::stop_token& stop,
                                  const std::function<void(const std::optional<Leader>&)>& on_change,
                                  Millis interval = Millis(250));

}  // namespace redlease::inline v0
