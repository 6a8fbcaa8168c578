#pragma once
// execute() takes a command to the right server and brings back the reply, with all the retries that this may need.
// RedisBackend and QuorumBackend send their requests through it. It runs as a coroutine under the lock of the Router's
// loop.
#include <cstdint>
#include <string_view>

#include "redlease/detail/backend/redis/node.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"

namespace redlease::inline v0::detail {

// A request for execute(), with the rules for routing it and for sending it again.
struct Command {
  std::string_view key{};
  Request::Encode encode{};
  Link::Priority priority{Link::Priority::release};
  // Whether the command may be sent again after its connection breaks, although it may have been executed.
  bool idempotent{false};
  // Whether the command carries a deadline after which the server must refuse it. That deadline is on the server's
  // clock, so execute() may first have to read the server's time.
  bool expires{false};
  // Whether the key is that of a lease, and so must pass Router::validate().
  bool is_lease{true};
  // The ID of a connection to use if it is still open, so that the server executes this command after the commands that
  // were already sent on that connection.
  std::uint64_t behind{0};
  // Once the command has been sent, it waits for its reply until this time, even if the call's deadline is earlier.
  Deadline late_until{Deadline::min()};
  // Whether the command must leave the connections as they are, as an early renewal must. It opens none, replaces
  // none, and starts no search for a failover. It does not wait beyond the call's deadline, but its connection counts
  // as stalled only if it has had no reply by `late_until`.
  bool is_best_effort{false};
  // See RenewRequest::may_wait_until.
  std::optional<Deadline> may_wait_until{};
  // While a cluster moves a slot, its nodes may refuse scripts with several keys, and the command backs off. From this
  // time on, it is sent in a form that has only one key (Encoder::single_key), and follows ASK redirections.
  Deadline single_key_from{Deadline::max()};
  // If set, the command goes to this node, whatever its key is.
  Node* node{nullptr};
  // Whether the command uses the node's separate connection for large values.
  bool is_bulk{false};
  // Until this time, a command that has been sent outlasts the call's deadline while its connection makes progress. A
  // repeat could only queue up behind it, or share a slow network with it.
  Deadline patient_until{Deadline::min()};
  // If set, this is called with the reply to each Redis command of the request. The Response keeps only the last.
  FunctionRef<void(const Reply&)> on_reply{};
};

// The response to a command, and where it came from.
struct Execution : Response {
  Node* node{nullptr};  // the node that was tried last, or null if none was
  bool asking{false};   // whether the command has followed an ASK redirection to that node
  // Whether an early renewal was not sent because that node has no connection.
  bool lacks_connection{false};
};

// Sends the command and waits for its reply. It follows MOVED and ASK, sends a script's text after NOSCRIPT, replaces a
// broken connection, and backs off, until the deadline has passed or a stop is requested. An error reply is turned into
// Response::error. The result is written to the caller's Execution, which is too large to move cheaply from one
// coroutine to the next.
Task<void> execute(Router&, const Command&, const Cancellation&, Execution&);

// Returns the memory of a decoded reply to its connection, so that reading the next reply allocates nothing.
void recycle_reply(Execution&) noexcept;

// Records that an earlier attempt got no reply. The server may have executed that attempt, so the request is marked as
// in doubt if the latest attempt was not executed.
void mark_as_resent(Execution&);

}  // namespace redlease::inline v0::detail
