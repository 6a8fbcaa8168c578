// This file has the functions with which a Link opens and replaces its connections.
#include <algorithm>
#include <stop_token>
#include <utility>

#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/resp/link.hpp"

namespace redlease::inline v0::detail {
namespace {

// These are the limits for the timeout of an attempt to connect. Because of the minimum, an attempt goes on after a
// request with a short timeout has given up, so that the next request finds a connection. The minimum is just below the
// default op_timeout, so that a request with the default timeout learns why the attempt failed, instead of timing out
// first.
constexpr Millis min_connect_timeout{900}, max_connect_timeout{60'000};
constexpr Millis relogin_interval{1'000};

}  // namespace

Link::Link(Dialer& dialer, Options options) : dialer_(dialer), options_(std::move(options)) {}

// A running attempt to connect may hang, for example on a lost SYN, and its timeout may be much longer than that of the
// request which now needs a connection. In that case a second attempt is started beside the first.
void Link::reconnect(Deadline deadline) noexcept {
  loop().assert_locked();
  is_connecting_early_ = false;
  if (is_connecting() && dialer_.is_shaking_hands()) return;
  const Deadline now = loop().cached_now();
  if (!is_connecting() || time_left(now, attempt_starts_at_) > time_left(deadline, now)) start_attempt(deadline);
}

bool Link::connect_early(Millis min_pause) noexcept {
  loop().assert_locked();
  if (open_connection() != nullptr || is_connecting() || !early_pace_.allows(loop().cached_now())) return false;
  early_pace_.on_attempt(loop().cached_now(), min_pause);
  is_connecting_early_ = true;
  start_attempt(Deadline::min());
  return true;
}

void Link::on_renewed(std::uint64_t id, bool is_best_effort) noexcept {
  early_pace_.on_renewed();
  if (current_) current_->state().kept_until = Deadline::min();
  if (!is_best_effort && current_ && current_->state().is_provisional) replace(id);
}

void Link::replace(std::uint64_t id) noexcept {
  loop().assert_locked();
  if (!current_ || current_->state().id != id) return;
  is_outdated_ = true;
  if (!is_connecting()) start_attempt(Deadline::min());
}

void Link::disconnect() noexcept {
  loop().assert_locked();
  for (TaskGroup& each : attempts_) each.cancel();
  if (current_) retire();
  draining_.clear();
  on_progress();
}

// Returns true if opening another connection would force the Link to close an old one on which a caller still waits.
// That would leave the caller's request in doubt.
bool Link::at_connection_limit() const noexcept {
  if (options_.repeats_requests || is_usable()) return false;
  auto awaited = std::ranges::count_if(draining_, &Connection::is_awaited);
  if (current_ && current_->is_awaited()) ++awaited;
  return std::cmp_greater(awaited, options_.max_draining);
}

void Link::start_attempt(Deadline deadline) noexcept {
  const std::size_t free = attempts_[0].empty() ? 0 : 1;
  if (!attempts_[free].empty() || at_connection_limit()) return;
  attempts_[free].spawn(connect(attempts_[1 - free], deadline));
}

// Returns whether the attempt to connect has taken so long that it would have failed by now, but for its handshake. A
// quorum should then stop waiting for this server.
bool Link::is_handshake_overdue() const noexcept {
  return is_connecting() && dialer_.is_shaking_hands() && loop().cached_now() >= attempt_deadline_;
}

bool Link::is_replacement_paused() const noexcept {
  return current_ && !current_->is_retired() && loop().cached_now() < replacement_pace_.paused_until();
}

Task<void> Link::connect(TaskGroup& rival, Deadline deadline) {
  do {
    // The pause is slept in short steps, because it ends early if the connection is closed.
    while (is_replacement_paused()) {
      attempt_starts_at_ = loop().now() + ReconnectBackoff::min_delay;
      co_await loop().sleep_until(attempt_starts_at_);
    }
    const Deadline start = backoff_.schedule(loop());
    attempt_starts_at_ = start;
    if (start > loop().cached_now()) co_await loop().sleep_until(start);
    if (!needs_connection()) break;
    co_await attempt(rival, deadline);
  } while (has_backlog() && !is_usable() && rival.empty());
}

// Makes one attempt to connect. If it fails, so do the waiting requests whose deadline is no later than the attempt's.
// Requests with more time stay in the backlog for the next attempt.
Task<void> Link::attempt(TaskGroup& rival, Deadline deadline) {
  const Deadline begun = loop().now();
  deadline = std::max(deadline, begun + min_connect_timeout);
  // After each timeout the next attempt gets twice the time, until that is enough for a slow server. A second attempt
  // that runs beside a hanging one gets no extra time, since it is only made in case a new connection is quicker.
  const LeaseClock::duration may_need = std::max(connect_time_, timed_out_after_);
  if (rival.empty()) deadline = std::max({deadline, latest_deadline(), begun + 2 * may_need});
  // The attempt times out just before its request would, so that the request gets the attempt's more precise error.
  Cancellation cancellation{std::min(deadline, begun + max_connect_timeout) - LeaseClock::duration(1), {}};
  attempt_deadline_ = cancellation.deadline;
  const bool may_linger = is_connecting_early_ && endpoint().kind == ServerConfig::Kind::tls;
  TaskGroup lingering;
  if (may_linger) {
    const std::stop_source stop;
    cancellation.stop = stop.get_token();
    dialer_.let_linger(cancellation);
    lingering.spawn(stop_lingering_for_backlog(cancellation.deadline, stop));
  }
  Opened opened = co_await dialer_.open(cancellation);
  dialer_.report_tls_warning();
  if (!opened.has_value() && cancellation.stop.stop_requested()) co_return;  // The backlog gets an attempt of its own.
  // The time for which a handshake has lingered must not lengthen the timeouts of later attempts.
  const LeaseClock::duration max_counted = may_linger ? cancellation.deadline - begun : LeaseClock::duration::max();

  const LeaseClock::duration elapsed = loop().now() - begun;
  const Error* const error = opened.has_value() ? nullptr : &opened.error();
  const bool is_best_effort = std::exchange(is_connecting_early_, false);
  // A proxy without a backend closes the connection, perhaps after a TLS handshake of its own.
  const bool was_turned_away =
      error != nullptr && (!is_unreachable(error->code) || error->code == Errc::connection_closed);
  const bool has_reached_server = dialer_.logged_in_at() >= begun || was_turned_away;
  if (is_best_effort && has_reached_server) early_pace_.on_server_reached(loop());
  if (error != nullptr && !needs_connection()) co_return;  // The old connection has recovered meanwhile.
  if (error == nullptr || !is_best_effort) {
    has_reported_failure_ = error != nullptr;
    loop().report({.kind = error == nullptr ? Event::Kind::connected : Event::Kind::connect_failed,
                   .server = server(),
                   .elapsed = elapsed,
                   .error = error});
  }
  if (error == nullptr) {
    connect_time_ = std::min(loop().now() - opened.value()->address().tried_at, max_counted);
    timed_out_after_ = {};
    replacement_pace_.on_connected(loop(), endpoint(), opened.value()->address().accepted_at);
    // With Sentinel or Cluster, the Dialer has verified the server, and a failover closes the connection.
    opened.value()->state().is_provisional = is_best_effort && !dialer_.follows_failover();
    if (endpoint().kind == ServerConfig::Kind::tls) opened.value()->state().kept_until = Deadline::max();
    rival.cancel();
    install(std::move(opened).value());
    co_return;
  }
  if (error->code == Errc::timed_out) timed_out_after_ = std::max(timed_out_after_, std::min(elapsed, max_counted));
  if (is_usable()) co_return;
  last_error_ = *error;
  fail_backlog(deadline, last_error_);
}

// A request cannot rely on a handshake that lingers, because another server may have taken over the address. So while
// there is a backlog, the attempt ends when any other would have timed out.
Task<void> Link::stop_lingering_for_backlog(Deadline attempt_deadline, std::stop_source attempt) {
  co_await loop().sleep_until(attempt_deadline);
  do {
    co_await loop().sleep_until(loop().now() + ReconnectBackoff::min_delay);
  } while (!has_backlog() || dialer_.is_shaking_hands());
  attempt.request_stop();
}

void Link::install(std::unique_ptr<Connection> connection) {
  // If the old connection has recovered meanwhile, drop the new one. Staying on one connection keeps requests in order.
  if (!needs_connection()) return;
  // If the old connection still works, its replies are about to come, so it may stay open even if max_draining is 0.
  const std::size_t capacity = std::max<std::size_t>(options_.max_draining, is_usable() ? 1 : 0);
  if (current_) retire();
  while (draining_.size() > capacity) {
    const auto unused = std::ranges::find_if_not(draining_, &Connection::is_awaited);
    draining_.erase(unused != draining_.end() ? unused : draining_.begin());
  }
  current_ = std::move(connection);
  current_->state().opened_at = loop().cached_now();
  if (options_.large_replies) current_->allow_large_values();
  current_->set_handler(*this, /*subscriber=*/options_.on_message != nullptr);
  on_progress();
  if (current_ && current_->login().expires) login_watch_.spawn(replace_before_expiry(current_->login()));
}

// Forgets what the Link has learned during an outage, which has ended with a new connection or with a reply on the old
// one. In the second case, the observers have yet to hear that the server is back.
void Link::on_outage_ended() noexcept {
  last_error_ = {};
  timed_out_after_ = {};
  forget_failed_address(current_->address());
  if (std::exchange(has_reported_failure_, false)) loop().report({.kind = Event::Kind::connected, .server = server()});
}

void Link::retire() noexcept {
  login_watch_.cancel();
  is_outdated_ = false;
  if (!current_->is_open() && current_->replied_at() > current_->state().opened_at) backoff_.reset(loop());
  draining_.push_back(std::move(current_));
  if (options_.on_disconnect) options_.on_disconnect();
}

// Replaces a connection whose login will expire, as soon as the credentials provider has given a new login. Sending
// AUTH again is no alternative, because a connection with subscriptions does not accept it.
Task<void> Link::replace_before_expiry(LoginTicket ticket) {
  Broadcast::Listener changed(loop(), ticket.status->changed);
  while (!ticket.is_outdated()) co_await changed.wait();
  for (;;) {
    replace(current_->state().id);
    co_await changed.wait(loop().now() + relogin_interval);
  }
}

}  // namespace redlease::inline v0::detail
