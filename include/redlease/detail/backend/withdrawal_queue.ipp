#include "redlease/detail/backend/withdrawal_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "redlease/detail/base/error_table.hpp"

namespace redlease::inline v0::detail {

void WithdrawalQueue::add(PendingWithdrawal withdrawal) {
  loop_.assert_locked();
  if (waiting_.size() >= max_size) {
    handler_.on_end(withdrawal, {Errc::overloaded, "too many others were to be withdrawn"});
    return;
  }
  // A withdrawal that must use the same connection as its token's unanswered acquires is sent at once, regardless of
  // max_in_flight. There cannot be too many such withdrawals: each follows an acquire, and the connection has already
  // limited the number of acquires in flight.
  const bool follows_requests = withdrawal.in_doubt_requests.connection() != 0;
  const auto added = waiting_.emplace(Deadline::min(), Entry{std::move(withdrawal)});
  if (follows_requests) {
    requests_.spawn(send(waiting_.extract(added)));
  } else {
    wake();
  }
}

void WithdrawalQueue::hurry() {
  hurried_ = true;
  next_retry_.reset();
  while (!waiting_.empty() && waiting_.rbegin()->first != Deadline::min()) {
    Waiting::node_type node = waiting_.extract(std::prev(waiting_.end()));
    node.key() = Deadline::min();
    waiting_.insert(std::move(node));
  }
  wake();
}

void WithdrawalQueue::wake() {
  changed_.set();
  if (task_.empty()) task_.spawn(run());
}

Deadline WithdrawalQueue::send_time(Deadline due) const noexcept {
  // While withdrawals fail, retries go one at a time. First attempts are not held back.
  const bool is_throttled = next_retry_ && due != Deadline::min();
  const std::size_t capacity = is_throttled ? 1 : max_in_flight;
  if (in_flight_ >= capacity) return Deadline::max();
  if (is_throttled) return std::max(due, *next_retry_);
  return due;
}

Task<void> WithdrawalQueue::run() {
  while (!waiting_.empty()) {
    const auto& [due, entry] = *waiting_.begin();
    const Deadline send_at = send_time(due);
    const Deadline now = loop_.now();
    if (now >= entry.withdrawal.expires_by) {
      const Waiting::node_type expired = waiting_.extract(waiting_.begin());
      handler_.on_end(expired.mapped().withdrawal,
                      {Errc::timed_out, "the server did not reply before the lease expired"});
    } else if (now >= send_at) {
      requests_.spawn(send(waiting_.extract(waiting_.begin())));
    } else {
      co_await changed_.wait(std::min(send_at, entry.withdrawal.expires_by));
    }
  }
}

Task<void> WithdrawalQueue::send(Waiting::node_type node) {
  PendingWithdrawal& withdrawal = node.mapped().withdrawal;
  const Deadline sent = loop_.now();
  const Cancellation cancellation{sent + withdrawal.op_timeout, {}};
  ++in_flight_;
  const Released released = co_await handler_.withdraw(withdrawal, cancellation);
  --in_flight_;
  changed_.set();

  const Deadline now = loop_.now();
  const Deadline refused_after = withdrawal.in_doubt_requests.refused_after();
  const bool has_failed = !nothing_left(released.outcome);
  const LeaseClock::duration pause = node.mapped().backoff.next();
  node.key() =
      now + loop_.jittered(has_failed ? std::min<LeaseClock::duration>(pause, max_pause_after_failure) : pause);
  if (!has_failed) {
    next_retry_.reset();
    backoff_.reset();
    // Until the time refused_after, the server may still execute a delayed acquire of this token. A withdrawal sent
    // earlier may have overtaken that acquire, and so is repeated at that time. If the time is unknown, the withdrawal
    // is repeated until it finds the lease.
    const bool is_unbounded = refused_after == Deadline::max();
    const bool found_lease = released.outcome == ReleaseOutcome::released;
    if (hurried_ || sent >= refused_after || (is_unbounded && found_lease)) {
      handler_.on_end(withdrawal, {});
      co_return;
    }
    if (!is_unbounded) node.key() = refused_after;
  } else if (hurried_ && is_final(released.error.code)) {
    // This error, such as a refused login, lasts until an operator fixes its cause. The operator may still do that, so
    // the withdrawal is given up only if the Client is being destroyed.
    handler_.on_end(withdrawal, released.error);
    co_return;
  } else if (!next_retry_ || sent >= *next_retry_) {
    // Withdrawals that were in flight together increase the backoff only once.
    next_retry_ = now + loop_.jittered(backoff_.next());
  }
  waiting_.insert(std::move(node));
  wake();
}

}  // namespace redlease::inline v0::detail
