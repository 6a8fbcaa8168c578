#pragma once
// A Response says how a request has ended: with a reply, or with an error and whether the server may have executed it
// anyway. The Connection or Link fills it in on the event loop, and the backend that made the request reads it.
#include <cstdint>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/detail/resp/resp.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// Says whether the server has executed a request, as far as the client can know.
enum class Delivery : std::uint8_t {
  not_executed,  // the request was refused, or none of its commands was sent completely
  in_doubt,      // the request may have been executed, or may still be
  replied,
};

struct Response {
  bool has_reply() const noexcept { return delivery == Delivery::replied; }
  // Returns whether any reply has arrived, even if it was an error.
  bool was_received() const noexcept { return received_at != Deadline::max(); }

  Delivery delivery{Delivery::not_executed};
  bool resent{false};  // the request was sent more than once, and an earlier copy may have been executed
  Reply reply{};       // the reply to the request's last command
  Error error{};       // what went wrong, if has_reply() is false

  // The name of the server, for error messages.
  std::string_view server{};
  // The Lua text of the request's last script. If the server refuses a command inside the script, its error may give
  // only a line number, so the command is looked up in this text.
  std::string_view script_source{};
  // The id of the connection that took the request, or 0 if none did.
  std::uint64_t connection{0};
  Deadline sent_at{}, received_at{Deadline::max()};
  // A time just before the request was sent, read from ClientOptions::clock. The ttl of a lease is counted from it.
  Deadline counted_from{};
  // The local time after which the server is sure to refuse the request as too late. Until then, a request in doubt may
  // still take effect.
  Deadline refused_after{Deadline::min()};
};

}  // namespace redlease::inline v0::detail
