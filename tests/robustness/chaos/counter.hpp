#pragma once
// Provides a counter that is stored on a lease's server, and that the lease's holders increment with the requests of
// Client::read and Client::write. They send these themselves, so that a write can arrive long after its lease has
// ended. The chaos run checks that no holder ever overwrites the update of another.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "framework/clients/guarded_request.hpp"
#include "framework/servers/raw_client.hpp"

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
    testing_support::GuardedWords write;
  };
  enum class Outcome : std::uint8_t {
    accepted,
    refused,    ///< the server found that the lease had ended
    failed,     ///< the server replied with an error, or not at all
    overwrote,  ///< it was accepted, although somebody else had raised the counter since the read
  };

  Counter(std::vector<std::string> servers, const std::string& lease, Millis timeout)
      : servers_(std::move(servers)), key_(counter_prefix + ('{' + lease + '}')), timeout_(timeout) {}

  /// Reads the counter, and prepares its update. Returns nothing if the lease is lost or no server has it. The read is
  /// guarded too, so that it cannot be answered by a replica or a former primary that lacks this grant.
  template <class Holder>
  std::optional<Update> prepare(const Holder& holder) {
    if (servers_.empty()) return std::nullopt;
    const auto get = testing_support::guarded_request(holder, {{"GET", key_}});
    const std::optional<std::int64_t> value = get ? read(*get) : std::nullopt;
    if (!value) return std::nullopt;
    const auto deadline = std::chrono::floor<Millis>(std::chrono::system_clock::now() + std::chrono::seconds(30));
    auto set = testing_support::guarded_request(holder, {{"GETSET", key_, *value + 1}}, deadline.time_since_epoch());
    if (!set) return std::nullopt;
    return Update{*value, *std::move(set)};
  }

  Outcome write(const Update&);

 private:
  std::optional<std::int64_t> read(const testing_support::GuardedWords&);
  RawReply send(const testing_support::GuardedWords&);
  void turn_to_next_server();

  const std::vector<std::string> servers_;
  const std::string key_;
  const Millis timeout_;
  std::size_t current_{0};
  std::optional<RawClient> connection_;
};

}  // namespace redlease::inline v0
