#pragma once
// Provides a counter that is stored on a lease's server, and that the lease's holders increment with if_held(). The
// chaos run checks that no holder ever overwrites the update of another.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "framework/servers/raw_client.hpp"
#include "redlease/if_held.hpp"

namespace redlease::inline v0 {

/// A counter's key is this prefix followed by the lease's name in braces. The braces put the counter into the same
/// cluster slot as the lease.
inline constexpr const char* counter_prefix = "count:";

/// One application's connection to the counter. It switches to the next server whenever a request fails. Not
/// thread-safe.
class Counter {
 public:
  /// A write that adds 1 to the value that was read.
  struct Update {
    std::int64_t read;
    GuardedCommand write;
  };
  enum class Outcome : std::uint8_t {
    accepted,
    refused,    ///< the server replied LEASELOST
    failed,     ///< the server replied with another error, or not at all
    overwrote,  ///< it was accepted, although somebody else had raised the counter since the read
  };

  Counter(std::vector<std::string> servers, const std::string& lease, Millis timeout)
      : servers_(std::move(servers)), key_(counter_prefix + ('{' + lease + '}')), timeout_(timeout) {}

  /// Reads the counter, and prepares its update. Returns nothing if the lease is lost or no server has it. The read is
  /// guarded too, so that it cannot be answered by a replica or a former primary that lacks this grant.
  template <class Holder>
  std::optional<Update> prepare(const Holder& holder) try {
    if (servers_.empty()) return std::nullopt;
    const std::optional<std::int64_t> value = read(if_held(holder, {{"GET", key_}}));
    if (!value) return std::nullopt;
    return Update{*value, if_held(holder, {{"GETSET", key_, std::to_string(*value + 1)}})};
  } catch (const LeaseLost&) {
    return std::nullopt;
  }

  Outcome write(const Update&);

 private:
  std::optional<std::int64_t> read(const GuardedCommand&);
  RawReply send(const GuardedCommand&);
  void turn_to_next_server();

  const std::vector<std::string> servers_;
  const std::string key_;
  const Millis timeout_;
  std::size_t current_{0};
  std::optional<RawClient> connection_;
};

}  // namespace redlease::inline v0
