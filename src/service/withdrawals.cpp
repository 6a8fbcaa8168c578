#include "withdrawals.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <mutex>
#include <utility>

#include "../base/helper_names.hpp"
#include "../base/out_of_memory.hpp"

namespace redlease::inline v0::detail {

Withdrawals::~Withdrawals() {
  const std::scoped_lock lock(backend_.loop());
  queues_.clear();
}

void Withdrawals::add(Orphan orphan) noexcept {
  try {
    const std::scoped_lock lock(backend_.loop());
    add_locked(std::move(orphan));
  } catch (const std::exception&) {
    // Out of memory.
  }
}

void Withdrawals::add_locked(Orphan orphan) {
  max_op_timeout_ = std::max(max_op_timeout_, orphan.op_timeout);
  // The caller's own withdrawal has got no reply, so this one has to follow the requests too.
  orphan.doubt.withdrawn = false;
  WithdrawalQueue::Handler& handler = *this;
  queues_.try_emplace(backend_.server_of(orphan.key), backend_.loop(), handler).first->second.add(std::move(orphan));
}

Task<Released> Withdrawals::withdraw(Orphan& orphan, const Limits& limits) {
  const ReleaseRequest request{.key = orphan.key,
                               .token = orphan.token,
                               .kind = ReleaseKind::withdraw,
                               .min_hold = orphan.min_hold,
                               .queue_entry = orphan.doubt.queue_entry,
                               .doubt = &orphan.doubt,
                               .late_until = orphan.expires_by};
  co_return co_await backend_.release(request, limits);
}

void Withdrawals::on_end(const Orphan& orphan, const Error& why_not) noexcept {
  if (on_progress_ != nullptr) on_progress_->set();
  if (notifier_ == nullptr) return;
  const auto explain = [&] {
    return Error{why_not.code, fmt::format("what a lost call or a lost lease may have left of {} at {} was not "
                                           "withdrawn: {}. It ends with its ttl at the latest",
                                           in_quotes(orphan.key), backend_.server(), why_not.detail)};
  };
  EventQueue events;
  events.add(&Observer::orphan_withdrawn, name_under(prefix_, orphan.key), {},
             why_not.code ? shared_error(explain) : nullptr);
  StopQueue no_stops;
  LossQueue no_losses;
  (void)notifier_->post(no_stops, no_losses, events);
}

Deadline Withdrawals::close() noexcept {
  try {
    return backend_.loop().run([this] { return drain(); });
  } catch (const std::exception&) {
    return Deadline::min();  // out of memory
  }
}

Task<Deadline> Withdrawals::drain() {
  Loop& loop = backend_.loop();
  const Deadline until = loop.now() + max_op_timeout_;
  Signal progress(loop);
  for (auto& each : queues_) each.second.hurry();
  on_progress_ = &progress;
  const auto is_empty = [](const auto& each) { return each.second.empty(); };
  while (loop.now() < until && !std::ranges::all_of(queues_, is_empty)) co_await progress.wait(until);
  on_progress_ = nullptr;
  closed_ = true;
  queues_.clear();
  co_return until;
}

}  // namespace redlease::inline v0::detail
