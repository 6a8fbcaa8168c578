#include "redlease/detail/resp/link.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {

Connection* Link::find(std::uint64_t id) const noexcept {
  loop().assert_locked();
  const auto matches = [id](const auto& each) { return each && each->state().id == id && each->is_open(); };
  if (matches(current_)) return current_.get();
  const auto found = std::ranges::find_if(draining_, matches);
  return found != draining_.end() ? found->get() : nullptr;
}

Connection* Link::connection(bool for_idempotent_request) noexcept {
  loop().assert_locked();
  if (current_) current_->catch_up(for_idempotent_request);
  on_progress();
  return is_usable() ? current_.get() : nullptr;
}

Connection* Link::open_connection() noexcept {
  (void)connection(/*for_idempotent_request=*/true);  // gives up a connection that has been closed
  return current_.get();
}

void Link::submit(Request& request, Priority priority, std::uint64_t behind) {
  loop().assert_locked();
  REDLEASE_ASSERT(!request.is_pending());
  Connection* const earlier = behind != 0 ? find(behind) : nullptr;
  if (earlier != nullptr) {
    earlier->catch_up();
    if (earlier->is_open()) {
      earlier->send(request);
      return;
    }
  }
  // connection() first sends as much of the backlog as it can. So this request can overtake only acquires that are held
  // back because the server is too slow to answer them in time.
  Connection* const usable = connection(request.is_idempotent);
  if (usable != nullptr) {
    const bool can_send =
        priority == Priority::acquire ? usable->admits(request.time_, /*may_probe=*/true) : !usable->is_full();
    if (can_send) {
      usable->send(request);
      return;
    }
  }

  Backlog& backlog = backlogs_[static_cast<std::size_t>(priority)];
  if (backlog.size == max_backlog) {
    request.fail(
        Delivery::not_executed,
        {Errc::overloaded, fmt::format("this Client has reached its own limit of {} requests that wait to be sent to "
                                       "{}; nothing was sent. Start fewer calls at a time, or use several Clients",
                                       max_backlog, server())});
    return;
  }
  backlog.requests.push_back(request);
  ++backlog.size;
  request.backlog_size_ = &backlog.size;
  if (usable == nullptr) reconnect(request.time_.deadline);
}

void Link::give_up(Request& request, bool stopped) {
  loop().assert_locked();
  // If the request had ended already, its reply would be replaced by the claim that it was not executed.
  REDLEASE_ASSERT(request.is_pending());
  if (request.in_flight()) {
    request.connection_->give_up(request, stopped);
  } else {
    request.fail(Delivery::not_executed, why_not_sent(stopped));
    on_not_admitted(request.time_.deadline);
  }
  on_progress();
}

Error Link::why_not_sent(bool stopped) const {
  if (stopped) {
    return {Errc::cancelled, fmt::format("{}; nothing was sent", no_reply(server(), /*stopped=*/true).detail)};
  }
  if (is_usable()) return overload();
  // Once the server has spent so long in a handshake, an earlier error such as a refused connection is out of date.
  if (last_error_.code && !current_ && !is_handshake_overdue()) return last_error_;
  std::string_view step = dialer_.step();
  if (!is_connecting() || is_replacement_paused()) {
    step = "the server did not reply to earlier requests";
  } else if (loop().cached_now() <= attempt_starts_at_) {
    step = "the last one has just ended, and the next attempt waits for its backoff";
  }
  const std::string& to = dialer_.is_shaking_hands() ? dialer_.dialed() : server();
  return {Errc::timed_out, fmt::format("no connection to {} in time; nothing was sent: {}", to, step)};
}

Task<Response> Link::call(Request::Encode encode, Priority priority, const Cancellation& cancellation,
                          FunctionRef<void(const Reply&)> on_reply) {
  Response response{.server = server()};
  Request request(loop(), encode, cancellation.deadline, response);
  request.on_reply = on_reply;
  submit(request, priority);
  const bool done = co_await request.wait(cancellation);
  if (!done) give_up(request, cancellation.stop.stop_requested());
  co_return std::move(response);
}

bool Link::has_backlog() const noexcept {
  const auto& [renewals, releases, acquires] = backlogs_;
  return renewals.size + releases.size + acquires.size > 0;
}

// Returns the request to send next, or null if the backlog is empty or has only acquires whose replies would come too
// late.
Request* Link::next_request() const noexcept {
  const auto& [renewals, releases, acquires] = backlogs_;
  if (renewals.size > 0) return renewals.requests.front();
  if (releases.size > 0) return releases.requests.front();
  return next_admitted(acquires.requests,
                       [this](const Request& request, bool may_probe) { return admits(request.time_, may_probe); });
}

Deadline Link::latest_deadline() const noexcept {
  Deadline latest = Deadline::min();
  for (const Backlog& backlog : backlogs_) {
    backlog.requests.for_each([&](const Request& request) { latest = std::max(latest, request.time_.deadline); });
  }
  return latest;
}

void Link::fail_backlog(Deadline up_to, const Error& error) noexcept {
  for (const Backlog& backlog : backlogs_) {
    backlog.requests.for_each([&](Request& request) {
      if (request.time_.deadline <= up_to) request.fail(Delivery::not_executed, error);
    });
  }
}

void Link::send_backlog() noexcept {
  while (!current_->is_full()) {
    Request* const request = next_request();
    if (request == nullptr) return;
    // A request may be past its deadline although its task has not yet woken up to remove it. Sending it would only
    // leave it in doubt.
    if (loop().cached_now() < request->time_.deadline) {
      current_->send(*request);
    } else {
      request->fail(Delivery::not_executed, overload());
    }
  }
}

// This runs three times for each request, mostly with nothing to do, so it checks cheaply before it calls update().
void Link::on_progress() noexcept {
  if (!is_usable() || !draining_.empty() || last_error_.code || has_backlog()) update();
  if (options_.on_progress) options_.on_progress();
}

void Link::update() noexcept {
  if (current_ && current_->is_retired()) retire();
  if (!draining_.empty()) std::erase_if(draining_, [](const auto& each) { return each->is_idle(); });
  if (is_usable()) {
    if (last_error_.code) on_outage_ended();
    if (has_backlog()) send_backlog();
  } else {
    if (!last_error_.code && (current_ || is_handshake_overdue())) last_error_ = no_reply(server());
    if (has_backlog() && !is_connecting()) start_attempt(Deadline::min());
  }
}

void Link::on_message(const Connection& from, std::string_view channel, std::string_view message) {
  if (&from == current_.get()) options_.on_message(channel, message);
}

}  // namespace redlease::inline v0::detail
