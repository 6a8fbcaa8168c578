// This file defines the members of Request, and no_reply(). Both are declared in connection.hpp.
#include <fmt/format.h>

#include <algorithm>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/resp/connection.hpp"

namespace redlease::inline v0::detail {

Error no_reply(std::string_view server, bool stopped) {
  if (stopped) return {Errc::cancelled, fmt::format("a stop was requested while waiting for {}", server)};
  return {Errc::timed_out, fmt::format("{} did not reply in time", server)};
}

Request::~Request() {
  leave_backlog();
  if (connection_ != nullptr) connection_->entry_of(*this).request = nullptr;
}

void Request::on_overdue() const noexcept {
  REDLEASE_ASSERT(in_flight());
  connection_->on_overdue(time_.deadline);
}

Deadline Request::progress_at() const noexcept {
  REDLEASE_ASSERT(in_flight());
  return std::max(connection_->progress_at_, connection_->received_at_);
}

void Request::leave_backlog() noexcept {
  if (!in_backlog()) return;
  --*backlog_size_;
  backlog_size_ = nullptr;
  unlink();
}

void Request::fail(Delivery delivery, const Error& error) noexcept {
  // Only a request that a connection has taken can be in doubt.
  REDLEASE_ASSERT(delivery == Delivery::not_executed || (delivery == Delivery::in_doubt && in_flight()));
  leave_backlog();
  connection_ = nullptr;
  response_.delivery = delivery;
  response_.error = error;
  done_.set();
}

}  // namespace redlease::inline v0::detail
