#pragma once
// Withdrawals removes, in the background, the owner tokens that a Client may have left on its servers: after an acquire
// that got no reply, in a queue of waiters, or after a failed release. Other clients would otherwise have to wait for
// them to expire. The program's calls and the Renewer add withdrawals, from any thread.
#include <map>
#include <string>
#include <utility>

#include "redlease/detail/backend/withdrawal_queue.hpp"
#include "redlease/detail/background/notifier.hpp"

namespace redlease::inline v0::detail {

// Withdrawals run on the call loop, whose lock guards this class. On that loop, a withdrawal can be sent on the same
// connection as the request that it undoes, and never delays a renewal. Each server has a queue of its own, so a server
// that hangs does not hold up the others.
class Withdrawals final : private WithdrawalQueue::Handler {
 public:
  // `notifier` is null if the Client has no observer. `prefix` is the Client's key prefix, which is removed from the
  // keys in events.
  Withdrawals(Backend& backend, Notifier* notifier, std::string prefix)
      : backend_(backend), notifier_(notifier), prefix_(std::move(prefix)) {}
  ~Withdrawals() override;

  // Queues a withdrawal. This takes the call loop's lock.
  void add(PendingWithdrawal);
  // Queues a withdrawal from a task of the call loop, which already holds the loop's lock.
  void add_locked(PendingWithdrawal);
  // Tries the pending withdrawals without waiting for their backoff, waits for them for up to one op_timeout, and drops
  // those that remain. Returns the deadline of that wait, even if it ended sooner.
  Deadline close() noexcept;
  // Makes a later close() stop waiting at this deadline. If a release fails while the Client is being destroyed or
  // the process exits, this lets that release and close() share one op_timeout.
  void close_by(Deadline) noexcept;

 private:
  Task<Released> withdraw(PendingWithdrawal&, const Cancellation&) override;
  void on_end(const PendingWithdrawal&, const Error& why_not) noexcept override;
  Task<Deadline> drain();

  Backend& backend_;
  Notifier* const notifier_;
  const std::string prefix_;
  std::map<ServerId, WithdrawalQueue> queues_;
  Millis max_op_timeout_{0};
  Deadline close_by_{Deadline::max()};
  // While drain() is waiting, this points to the signal that wakes it each time a withdrawal ends.
  Signal* on_progress_{nullptr};
};

}  // namespace redlease::inline v0::detail
