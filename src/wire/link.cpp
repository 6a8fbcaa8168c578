#include "link.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <utility>

#include "../base/out_of_memory.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_draining = 8;
constexpr Millis max_connect_timeout{60'000};
// Between two connections that succeed: the first may have been refused as a replica's, and the next lead there too.
constexpr Millis min_connect_interval{50};
constexpr Millis relogin_timeout{10'000}, relogin_interval{1'000};

}  // namespace

Link::Link(Dialer& dialer, Options options) : dialer_(dialer), options_(std::move(options)) {
  draining_.reserve(max_draining + 1);  // so that retire() never allocates
}

Connection* Link::find(std::uint64_t id) const noexcept {
  const auto matches = [id](const auto& each) { return each && each->state().id == id && each->is_open(); };
  if (matches(current_)) return current_.get();
  const auto found = std::ranges::find_if(draining_, matches);
  return found != draining_.end() ? found->get() : nullptr;
}

Connection* Link::connection() noexcept {
  if (current_) current_->catch_up();
  on_progress();
  return is_usable() ? current_.get() : nullptr;
}

void Link::submit(Request& request, Priority priority, std::uint64_t behind) {
  if (Connection* const earlier = behind != 0 ? find(behind) : nullptr) {
    earlier->catch_up();
    if (earlier->is_open()) return earlier->send(request);
  }
  Connection* const usable = connection();
  if (usable != nullptr && !usable->is_full()) return usable->send(request);

  Backlog& backlog = backlogs_[static_cast<std::size_t>(priority)];
  if (backlog.size == max_backlog) {
    return request.fail(
        Delivery::not_executed,
        {Errc::too_many_connections, fmt::format("{} requests are waiting for {} already; nothing was sent. The server "
                                                 "is too slow for so many calls, or cannot be reached",
                                                 max_backlog, server())});
  }
  backlog.requests.push_back(request);
  request.backlog_size_ = &++backlog.size;
  if (usable != nullptr) return;
  // An attempt may hang, for example on a lost SYN, and have a much longer timeout than this request.
  const Deadline now = loop().cached_now();
  const auto timeout = std::max<LeaseClock::duration>(time_left(request.deadline_, now), min_connect_interval);
  if (!is_connecting() || now - attempt_began_ >= timeout) start_attempt(request.deadline_);
}

void Link::give_up(Request& request, bool stopped) {
  if (request.in_flight()) {
    request.connection_->give_up(request, stopped);
    return on_progress();
  }
  Error error = no_reply(server(), stopped);
  error.detail += is_usable() ? ", while earlier requests were in flight; nothing was sent"
                              : " when the connection was made; nothing was sent";
  request.fail(Delivery::not_executed, last_error_.code && !stopped && !current_ ? last_error_ : error);
}

Task<Response> Link::call(Request::Encode encode, const Limits& limits, FunctionRef<void(const Reply&)> on_reply) {
  Response response{.server = server()};
  Request request(loop(), encode, limits.deadline, response);
  request.on_reply = on_reply;
  submit(request);
  const bool done = co_await request.wait(limits);
  if (!done) give_up(request, limits.stop.stop_requested());
  co_return std::move(response);
}

// Another connection would push out one that a caller still waits for, and leave its request in doubt. Renewals and
// subscriptions are simply sent again.
bool Link::is_exhausted() const noexcept {
  if (options_.backs_off || options_.on_message || is_usable()) return false;
  const auto awaited =
      std::ranges::count_if(draining_, &Connection::is_awaited) + (current_ && current_->is_awaited() ? 1 : 0);
  return std::cmp_greater(awaited, std::min(options_.max_connections - 1, max_draining));
}

Request* Link::next_request() const noexcept {
  Request* const urgent = backlogs_[0].requests.front();
  return urgent != nullptr ? urgent : backlogs_[1].requests.front();
}

Deadline Link::latest_deadline() const noexcept {
  Deadline latest = Deadline::min();
  for (const Backlog& backlog : backlogs_) {
    backlog.requests.for_each([&](const Request& request) { latest = std::max(latest, request.deadline_); });
  }
  return latest;
}

void Link::fail_backlog(Deadline up_to, const Error& error) noexcept {
  for (const Backlog& backlog : backlogs_) {
    backlog.requests.for_each([&](Request& request) {
      if (request.deadline_ <= up_to) request.fail(Delivery::not_executed, error);
    });
  }
}

// An expired request's task may not have run yet. Sending it would only leave it in doubt.
void Link::send_from_backlog(Request& request) noexcept {
  if (loop().cached_now() < request.deadline_) return current_->send(request);
  const auto too_late = [this] {
    return Error{Errc::timed_out, fmt::format("{}; nothing was sent", no_reply(server()).detail)};
  };
  request.fail(Delivery::not_executed, error_or(Errc::timed_out, too_late));
}

void Link::on_progress() noexcept {
  if (current_ && current_->is_retired()) retire();
  if (!draining_.empty()) std::erase_if(draining_, [](const auto& each) { return each->is_idle(); });
  if (is_usable()) {
    if (last_error_.code) last_error_ = {};
    while (next_request() != nullptr && !current_->is_full()) send_from_backlog(*next_request());
    return;
  }
  if (current_ && !last_error_.code) last_error_ = error_or(Errc::timed_out, [this] { return no_reply(server()); });
  if (next_request() != nullptr && !is_connecting()) start_attempt(latest_deadline());
}

void Link::on_message(const Connection& from, std::string_view channel, std::string_view message) {
  if (&from == current_.get()) options_.on_message(channel, message);
}

void Link::retire() noexcept {
  login_watch_.cancel();
  draining_.push_back(std::move(current_));
  if (options_.on_disconnect) options_.on_disconnect();
}

void Link::disconnect() noexcept {
  for (TaskGroup& attempt : attempts_) attempt.cancel();
  if (current_) retire();
  draining_.clear();
  on_progress();
}

void Link::reconnect(Deadline deadline) noexcept {
  if (!is_connecting() && (!last_error_.code || loop().cached_now() >= next_attempt_)) start_attempt(deadline);
}

void Link::start_attempt(Deadline deadline) noexcept {
  const std::size_t free = attempts_[0].empty() ? 0 : 1;
  if (!attempts_[free].empty() || is_exhausted()) return;
  try {
    attempts_[free].spawn(connect(attempts_[1 - free], deadline));
  } catch (const std::bad_alloc&) {
    fail_backlog(Deadline::max(), OutOfMemory());
  }
}

// A failure ends only the requests that allowed no more time. The others get an attempt of their own.
Task<void> Link::connect(TaskGroup& rival, Deadline deadline) {
  try {
    do {
      attempt_began_ = loop().now();
      if (options_.backs_off && attempt_began_ < next_attempt_) {
        co_await loop().sleep_until(next_attempt_);
        deadline = std::max(deadline, latest_deadline());
      }
      const Deadline begun = loop().now();
      deadline = std::max(deadline, begun + options_.min_connect_timeout);
      // It ends just before its request does, which then gets the precise error.
      const Limits limits{std::min(deadline, begun + max_connect_timeout) - LeaseClock::duration(1), {}};
      Opened opened = co_await dialer_.open(limits);
      const Deadline now = loop().now();
      loop().report(
          &Observer::connected,
          {.server = server(), .elapsed = now - begun, .error = opened.has_value() ? nullptr : &opened.error()});
      if (opened.has_value()) {
        rival.cancel();
        backoff_.reset();
        next_attempt_ = now + min_connect_interval;
        install(std::move(opened).value());
      } else {
        next_attempt_ = now + backoff_.next();
        if (is_usable()) break;
        last_error_ = opened.error();
        fail_backlog(deadline, last_error_);
      }
      deadline = latest_deadline();
    } while (next_request() != nullptr && !is_usable() && rival.empty());
  } catch (const std::bad_alloc&) {
    fail_backlog(Deadline::max(), OutOfMemory());
  }
}

void Link::install(std::unique_ptr<Connection> connection) {
  if (is_usable() && !current_->login().is_outdated()) return;  // it has recovered, and keeps the requests in order
  // A connection that still works is about to get its replies, so it may exceed the bound for that long.
  const std::size_t room = std::clamp<std::size_t>(options_.max_connections - 1, is_usable() ? 1 : 0, max_draining);
  if (current_) retire();
  while (draining_.size() > room) {
    const auto unused = std::ranges::find_if_not(draining_, &Connection::is_awaited);
    draining_.erase(unused != draining_.end() ? unused : draining_.begin());
  }
  current_ = std::move(connection);
  current_->state().opened_at = loop().cached_now();
  current_->set_handler(*this, options_.on_message != nullptr);
  on_progress();
  if (current_ && current_->login().expires) login_watch_.spawn(replace_before_expiry(current_->login()));
}

// A subscribed connection accepts no AUTH, so every connection is replaced instead.
Task<void> Link::replace_before_expiry(LoginTicket ticket) {
  Broadcast::Listener changed(loop(), ticket.status->changed);
  while (!ticket.is_outdated()) co_await changed.wait();
  for (;;) {
    reconnect(loop().now() + relogin_timeout);
    co_await changed.wait(loop().now() + relogin_interval);
  }
}

}  // namespace redlease::inline v0::detail
