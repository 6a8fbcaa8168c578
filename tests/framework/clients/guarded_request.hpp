#pragma once
// Provides the requests of Client::read and Client::write, for a test that sends them itself. A Client sends nothing
// once it knows that its lease has ended, but the network can deliver a request at any later time. With these, a test
// can choose that time.
#include <optional>
#include <string>
#include <vector>

#include "redlease/detail/backend/redis/guarded_scripts.hpp"
#include "redlease/detail/data/checked_commands.hpp"
#include "redlease/detail/data/held_leases.hpp"

namespace redlease::testing_support {

/// The words of an EVAL command. src/lua/lib/guarded.lua describes its reply.
using GuardedWords = std::vector<std::string>;

/// Returns the request of a write that the server refuses after the Unix time `write_deadline`, or without that time,
/// the request of a read. Returns nothing if the guard or Lease is not held.
template <class Holder>
std::optional<GuardedWords> guarded_request(const Holder& holder, const Commands& commands,
                                            std::optional<Millis> write_deadline = {}) {
  const Result<detail::HeldLeases> held = detail::HeldLeases::of(holder);
  if (!held.has_value()) return std::nullopt;
  const detail::HeldLeases& leases = held.value();
  const detail::CheckedCommands checked(leases.core(), {.is_write = write_deadline.has_value()}, leases.for_request(),
                                        commands);
  detail::GuardedRequest request = checked.request();
  detail::GuardedWrite write{.deadline = write_deadline};
  if (write_deadline) request.write = &write;

  std::string bytes;
  detail::ConnectionState connection;
  detail::Encoder out{.output = bytes, .connection = connection, .by_text = true};
  detail::encode_guarded(out, request, /*retention=*/{});

  // A command has the same form as a reply.
  detail::ReplyReader reader;
  reader.raise_size_limits();
  reader.feed(bytes);
  (void)reader.next();
  GuardedWords words;
  for (std::size_t i = 0; i < reader.reply().elements; ++i) words.push_back(reader.reply().items[i].text);
  return words;
}

}  // namespace redlease::testing_support
