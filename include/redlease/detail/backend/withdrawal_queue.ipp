#include "redlease/detail/backend/withdrawal_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "redlease/detail/base/error_table.hpp"

namespace redlease::inline v0::detail {

void WithdrawalQueue::add(PendingWithdrawal withdrawal, Deadline not_before) {
  if (waiting_.size() >= max_size)
    return handler_.on_end(withdrawal, {Errc::overloaded, "too many others were to be withdrawn"});
  // The window of that connection has bounded how many such orphans there are.
  const bool follows_requests = withdrawal.in_doubt_requests.connection != 0;
  const auto added = waiting_.emplace(not_before, Entry{std::move(withdrawal)});
  if (follows_requests) return requests_.spawn(send(waiting_.extract(added)));
  wake();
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

Task<void> WithdrawalQueue::run() {
  while (!waiting_.empty()) {
    const auto& [due, entry] = *waiting_.begin();
    const bool is_throttled = next_retry_ && due != Deadline::min();
    const bool has_room = in_flight_ < (is_throttled ? 1 : max_in_flight);
    const Deadline send_at = !has_room ? Deadline::max() : is_throttled ? std::max(due, *next_retry_) : due;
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

  const Deadline now = loop_.now(), refused_after = withdrawal.in_doubt_requests.refused_after;
  node.key() = now + loop_.jittered(node.mapped().backoff.next());
  if (nothing_left(released.outcome)) {
    next_retry_.reset();
    backoff_.reset();
    // An earlier withdrawal may have overtaken a request that the server still executes. If nobody knows until when it
    // may do so, only finding the lease is final.
    const bool is_unbounded = refused_after == Deadline::max();
    if (hurried_ || sent >= refused_after || (is_unbounded && released.outcome == ReleaseOutcome::released))
      co_return handler_.on_end(withdrawal, {});
    if (!is_unbounded) node.key() = refused_after;
  } else if (hurried_ && is_final(released.error.code)) {  // otherwise an operator has time to fix a login or an ACL
    co_return handler_.on_end(withdrawal, released.error);
  } else if (!next_retry_ || sent >= *next_retry_) {  // those that fail together count once
    next_retry_ = now + loop_.jittered(backoff_.next());
  }
  waiting_.insert(std::move(node));
  wake();
}

}  // namespace redlease::inline v0::detail
