#include "redlease/detail/background/withdrawals.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {

Withdrawals::~Withdrawals() {
  const std::scoped_lock lock(backend_.loop());
  queues_.clear();
}

void Withdrawals::add(PendingWithdrawal withdrawal) {
  const std::scoped_lock lock(backend_.loop());
  add_locked(std::move(withdrawal));
}

void Withdrawals::add_locked(PendingWithdrawal withdrawal) {
  backend_.loop().assert_locked();
  max_op_timeout_ = std::max(max_op_timeout_, withdrawal.op_timeout);
  // The failed acquire may already have sent a withdrawal itself, without getting a reply. The queued withdrawal should
  // still be sent on the same connection as the requests in doubt, so that it arrives after them.
  withdrawal.in_doubt_requests.restart_withdrawals();
  WithdrawalQueue::Handler& handler = *this;
  WithdrawalQueue& queue =
      queues_.try_emplace(backend_.server_of(withdrawal.key), backend_.loop(), handler).first->second;
  queue.add(std::move(withdrawal));
}

Task<Released> Withdrawals::withdraw(PendingWithdrawal& withdrawal, const Cancellation& cancellation) {
  const ReleaseRequest request{.key = withdrawal.key,
                               .token = withdrawal.token,
                               .kind = ReleaseKind::withdraw,
                               .min_hold = withdrawal.min_hold,
                               .queue_entry = withdrawal.in_doubt_requests.queue_entry(),
                               .in_doubt_requests = &withdrawal.in_doubt_requests,
                               .late_until = withdrawal.expires_by};
  co_return co_await backend_.release(request, cancellation);
}

void Withdrawals::on_end(const PendingWithdrawal& withdrawal, const Error& why_not) noexcept {
  if (on_progress_ != nullptr) on_progress_->set();
  if (notifier_ == nullptr) return;
  Event event{.kind = Event::Kind::withdrawn, .key = name_under(prefix_, withdrawal.key)};
  Error error{why_not.code, {}};
  if (why_not.code) {
    const std::string what_happened =
        fmt::format("what a lost call or a lost lease may have left of {} at {} was not withdrawn: {}",
                    in_quotes(withdrawal.key), backend_.server(), why_not.detail);
    error.detail = with_sentence(what_happened, "It ends with its ttl, or its min_hold if that is longer");
    event.kind = Event::Kind::withdraw_failed;
    event.error = &error;
  }
  Notifier::Calls calls;
  calls.events.add(event);
  (void)notifier_->post(calls);
}

void Withdrawals::close_by(Deadline limit) noexcept {
  const std::scoped_lock lock(backend_.loop());
  close_by_ = limit;
}

Deadline Withdrawals::close() noexcept {
  return backend_.loop().run([this] { return drain(); });
}

Task<Deadline> Withdrawals::drain() {
  Loop& loop = backend_.loop();
  const Deadline until = std::min(loop.now() + max_op_timeout_, close_by_);
  Signal progress(loop);
  for (auto& each : queues_) each.second.hurry();
  on_progress_ = &progress;
  const auto is_empty = [](const auto& each) { return each.second.empty(); };
  while (loop.now() < until && !std::ranges::all_of(queues_, is_empty)) co_await progress.wait(until);
  on_progress_ = nullptr;
  queues_.clear();
  co_return until;
}

}  // namespace redlease::inline v0::detail
