#pragma once
// Works out what has happened to a lease by comparing two results of Client::inspect. `redlease watch` polls the
// server, and gets its events in this way. The functions keep no state, so any thread may call them.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::cli {

enum class ChangeKind : std::uint8_t {
  held,         ///< the lease was already held when it was first inspected
  acquired,     ///< there is a new holder
  released,     ///< the lease was released, broken or lost by the server before its ttl ended
  expired,      ///< the holder is gone, and its ttl has run out
  handed_over,  ///< the lease went from one exclusive holder to another without being seen free
  closed,       ///< a waiter has closed the name, because the server has lost a grant
  waiting,      ///< the number of waiters changed
};
/// Returns the name that JSON output uses for a kind of change, such as "handed_over".
std::string_view name_of(ChangeKind) noexcept;

struct Change {
  ChangeKind kind;
  LeaseInfo::Holder holder;                   ///< the holder that came or went; for `waiting`, the oldest holder
  std::size_t waiters;                        ///< the number of waiters when this holder was seen
  std::optional<LeaseInfo::Holder> before{};  ///< the previous holder, if the kind is `handed_over`
  /// Whether a newly seen key may hold an application's data rather than a lease.
  bool may_be_data{false};
};

/// Returns the changes between two inspections of a key, in order. `before` is null if this is the first inspection,
/// and `elapsed` is the time between the two.
std::vector<Change> changes(const LeaseInfo* before, const LeaseInfo& now, Millis elapsed);

}  // namespace redlease::cli
