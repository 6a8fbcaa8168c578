#pragma once
#include <cstdint>
#include <string_view>

#include "redlease/detail/backend/redis/node.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"

namespace redlease::inline v0::detail {

// A request, and when it may be sent again.
struct Command {
  std::string_view key{};
  Request::Encode encode{};
  Link::Priority priority{Link::Priority::release};
  bool idempotent{false};                // it is resent if its connection breaks, although it may have been executed
  bool expires{false};                   // it uses Encoder::not_after()
  bool is_lease{true};                   // the key must pass Router::validate()
  std::uint64_t behind{0};               // see Link::submit
  Deadline late_until{Deadline::min()};  // see RenewRequest for a renewal, and otherwise ReleaseRequest
  // While its slot is moving, a command waits. From this time on it is encoded with Encoder::single_key instead, and
  // follows ASK.
  Deadline single_key_from{Deadline::max()};
  Node* node{nullptr};                         // instead of the key's
  bool is_bulk{false};                         // see Node::bulk
  FunctionRef<void(const Reply&)> on_reply{};  // see Request
};

// The response to a command, and where it came from.
struct Execution : Response {
  Node* node{nullptr};  // null: none was found
  bool asking{false};
};

// The one way to a server for every command of every topology. It follows MOVED and ASK, sends a script's text after
// NOSCRIPT, replaces a broken connection, and backs off, all within the limits. Error replies are interpreted.
// It fills in the caller's Execution, which is too large to be passed up from frame to frame.
Task<void> execute(Router&, const Command&, const Cancellation&, Execution&);

// Records that an earlier attempt got no reply. Whatever became of this one, the request may then have been executed.
void mark_as_resent(Execution&);

}  // namespace redlease::inline v0::detail
