#pragma once
#include <map>
#include <string>
#include <utility>

#include "redlease/detail/backend/withdrawal_queue.hpp"
#include "redlease/detail/background/notifier.hpp"

namespace redlease::inline v0::detail {

// Takes back what a Client's calls may have left on its servers: grants whose reply never came, queue entries, and
// leases whose release failed. It runs on the call loop, where a withdrawal can follow its request on the same
// connection, and where it never delays a renewal. Each server has a queue of its own, so one that hangs does not hold
// up the others. Thread-safe: the loop's lock guards it.
class Withdrawals final : private WithdrawalQueue::Handler {
 public:
  // `notifier`: null if there is no observer. `prefix`: see name_under().
  Withdrawals(Backend& backend, Notifier* notifier, std::string prefix)
      : backend_(backend), notifier_(notifier), prefix_(std::move(prefix)) {}
  ~Withdrawals() override;

  // Call it without the lock.
  void add(PendingWithdrawal);
  // The same for a task of the loop.
  void add_locked(PendingWithdrawal);
  // Makes all withdrawals due, and waits for them for up to one op_timeout. Returns the end of that time.
  Deadline close() noexcept;
  // Gives the coming close() less time than that.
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
  Signal* on_progress_{nullptr};  // of drain()
};

}  // namespace redlease::inline v0::detail
