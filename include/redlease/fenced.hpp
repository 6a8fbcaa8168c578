#pragma once
// Values in Redis that only the holder of the newest fence can write.
#include <optional>
#include <string>
#include <string_view>

#include "redlease/client.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// Writes `value` under `resource_key` (prefixed like any name) only if no newer fence was used there, in one atomic
/// step on the server. An equal fence is accepted: one holder may write many times. The key must not be the
/// name of a lease.
///
/// Fails with Errc::lost if the value has seen a newer fence, which is in Error::highest_fence. That error is final,
/// since the same fence will never be accepted again.
///
/// If a sent request gets no reply, the error is Errc::unknown_outcome. It is final too, but you may send the same
/// value again, or go on. The unanswered write may still happen, but it never replaces one that this process has begun
/// afterwards with the same fence, on any thread and with any Client. If two threads write at once, both are accepted,
/// and either value may stay. The writes of different processes with one fence have no order.
///
/// After an unanswered write, neither a refused repeat nor a lost lease shows that the first attempt has failed. If you
/// redo the work, it may therefore count twice; "Applying an update only once" in docs/protecting-data.md gives the
/// remedy.
///
/// Stores a hash that never expires, since it is your data; docs/protocol.md lists its fields. A key that holds
/// anything else is left alone, and the call fails with Errc::not_a_lease. ClientOptions::acks does not apply, so a
/// failover can undo an accepted write.
///
/// Throws std::invalid_argument for a name that is no LeaseKey, a value above 15 MiB and a fence above 2^53 - 2, and
/// std::system_error if the kernel gives no randomness. Takes at most ClientOptions::call_timeout. Thread-safe.
REDLEASE_EXPORT Result<Unit> fenced_set(const Client&, std::string_view resource_key, std::string_view value,
                                        FencingToken);

/// Reads a value in order to change it. In one atomic step, the server stores the fence and returns the value, so no
/// former holder can write between this read and your fenced_set(). The fence is stored even if there is no value yet.
///
/// Fails with Errc::lost as fenced_set() does. If a sent request gets no reply, the error is Errc::unknown_outcome,
/// and the call may be repeated. ClientOptions::acks does not apply, so a failover can lose
/// the stored fence. Throws std::invalid_argument as fenced_set() does, and is otherwise like the overload without a
/// fence.
REDLEASE_EXPORT Result<std::optional<std::string>> fenced_get(const Client&, std::string_view resource_key,
                                                              FencingToken);

/// Reads the value that fenced_set() has written last, for a reader that holds no lease. Returns nothing if there is no
/// value, and fails with Errc::not_a_lease if the key holds anything else. Takes at most ClientOptions::call_timeout.
/// Throws std::invalid_argument for a name that is no LeaseKey.
///
/// A quorum fails with Errc::unsupported: its servers may have different values that were written with one fence.
REDLEASE_EXPORT Result<std::optional<std::string>> fenced_get(const Client&, std::string_view resource_key);

}  // namespace redlease::inline v0
