#pragma once
#include <cstdint>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/detail/resp/resp.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// What is known about a request.
enum class Delivery : std::uint8_t {
  not_executed,  // it was refused, or not sent completely: a server never runs part of a command
  in_doubt,      // it may have been executed, or may still be
  replied,
};

// How a request ended.
struct Response {
  bool has_reply() const noexcept { return delivery == Delivery::replied; }
  // The server replied, if only with an error.
  bool was_received() const noexcept { return received_at != Deadline::max(); }

  Delivery delivery{Delivery::not_executed};
  bool resent{false};  // an earlier attempt may have been executed
  Reply reply{};       // to the request's last command
  Error error{};       // unless has_reply()

  std::string_view server{};         // for messages
  std::string_view script_source{};  // of the request's last script, whose errors name only a line
  std::uint64_t connection{0};       // its id; 0: the request never reached one
  Deadline sent_at{}, received_at{Deadline::max()};
  Deadline counted_from{};                  // before it was sent, by the clock of leases
  Deadline refused_after{Deadline::min()};  // see InDoubtRequests
};

}  // namespace redlease::inline v0::detail
