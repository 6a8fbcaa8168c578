#include "keeper.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include "../base/helper_names.hpp"
#include "../base/out_of_memory.hpp"
#include "../os/thread.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis linger{1'000};          // without work, before the thread ends
constexpr Millis longest_wait{1'000};    // the kernel's timers stop while the machine is suspended; leases run on
constexpr Millis fake_clock_step{5};     // a test's clock wakes no thread, so it is polled
constexpr Millis until_next_thread{20};  // if none could be started for the program's functions
constexpr Millis stall{100};
constexpr Millis longest_write{20};

}  // namespace

Keeper::Keeper(std::shared_ptr<LeaseStore> store, std::shared_ptr<Observer> observer, const Clock& clock,
               std::string prefix, std::stop_token stopped)
    : store_(std::move(store)),
      observer_(std::move(observer)),
      clock_(clock),
      prefix_(std::move(prefix)),
      stopped_(std::move(stopped)),
      notifier_(observer_, store_->server()) {}

void Keeper::keep(Kept& kept) {
  const MutexLock lock(mutex_);
  if (closed_) return;
  start();
  timers_.make_room(std::max(timers_.size(), kept_) + 1);
  take_slot(kept);
  try {
    if (has_to_tell(kept)) stand_by();
  } catch (...) {
    free_slot(kept);
    throw;
  }
  schedule(kept);
  // let_go() leaves the lease's node behind.
  if (timers_.size() > 2 * kept_ + 64) {
    timers_.sweep([this](const TimerHeap::Node& node)
                      REDLEASE_REQUIRES(mutex_) { return awake(node, Where::timers) == nullptr; });
  }
  longest_op_timeout_ = std::max(longest_op_timeout_, kept.plan.op_timeout());
  if (slots_[kept.slot].alarm < wake_at_ || out_of_step_) executor_->wake();
}

// One more lease has a loss to report. A thread stands by for that, since it may be impossible to start one then.
void Keeper::stand_by() {
  ++to_tell_;
  if (!stands_by_) notifier_.stand_by(true);
  stands_by_ = true;
}

bool Keeper::open() noexcept {
  const MutexLock lock(mutex_);
  return !closed_;
}

void Keeper::let_go(Kept& kept) noexcept {
  {
    const MutexLock lock(mutex_);
    free_slot(kept);
    busy_until_ = LeaseClock::now();
    kept.plan.end();
    if (kept.loss.load()) orphans_.forget(kept.token());
  }
  if (kept.notice) kept.notice->withdraw();
}

std::stop_token Keeper::stop_token(Kept& kept) noexcept {
  const MutexLock lock(mutex_);
  const bool counted = has_to_tell(kept);
  std::stop_token token;
  try {
    if (!kept.notice) kept.notice = std::make_shared<Notice>();
    token = kept.notice->stop_token(kept.stopped);
  } catch (const std::bad_alloc&) {
    return stopped_;  // better than a token that is never stopped
  }
  try {
    if (!counted && has_to_tell(kept)) stand_by();
  } catch (...) {
    // Then a thread is started when there is something to report.
  }
  return token;
}

bool Keeper::withdraw(Orphan orphan) noexcept {
  Outbox out;
  try {
    const MutexLock lock(mutex_);
    if (closed_) return false;
    start();
    longest_op_timeout_ = std::max(longest_op_timeout_, orphan.op_timeout);
    adopt(std::move(orphan), LeaseClock::now(), out);
    executor_->wake();
  } catch (...) {
    return false;
  }
  call_here(out);
  return true;
}

bool Keeper::notice(Kept& kept) noexcept {
  Outbox out;
  {
    const MutexLock lock(mutex_);
    if (!closed_) return true;
    while (kept.plan.signal().at <= clock_.now()) signal(kept, out);  // first to stop the work, then the loss
  }
  call_here(out);
  return false;
}

void Keeper::close() noexcept {
  std::jthread thread;
  Deadline close_by;
  {
    const MutexLock lock(mutex_);
    if (closed_) return;
    closed_ = true;
    close_by = close_by_ = deadline_in(longest_op_timeout_);
    orphans_.hurry(LeaseClock::now());
    for (const Slot& slot : slots_) {
      if (slot.kept != nullptr) free_slot(*slot.kept);
    }
    if (running_) executor_->wake();
    thread.swap(thread_);
  }
  if (thread.joinable()) thread.join();
  notifier_.close(close_by);
}

void Keeper::take_slot(Kept& kept) {
  if (free_slot_ == Kept::no_slot) {
    if (slots_.size() == slots_.capacity()) slots_.reserve(slots_.size() + slots_.size() / 8 + 64);
    slots_.emplace_back();
    free_slot_ = static_cast<std::uint32_t>(slots_.size() - 1);
  }
  kept.slot = free_slot_ & Kept::no_slot;
  free_slot_ = slots_[kept.slot].next_free;
  Slot& slot = slots_[kept.slot];
  slot.kept = &kept;
  slot.alarm = Deadline::max();
  slot.where = Where::timers;
  ++kept_;
}

void Keeper::free_slot(Kept& kept) {
  if (kept.slot == Kept::no_slot) return;
  if (has_to_tell(kept)) --to_tell_;
  Slot& slot = slots_[kept.slot];
  slot.kept = nullptr;
  ++slot.generation;
  slot.next_free = free_slot_ & Kept::no_slot;
  free_slot_ = kept.slot;
  kept.slot = Kept::no_slot;
  --kept_;
}

// Starts the thread if it is not running.
void Keeper::start() {
  busy_until_ = LeaseClock::now();
  if (running_) return;
  if (!executor_) executor_ = store_->batch_executor();
  wake_at_ = Deadline::min();
  std::jthread thread = start_thread("redlease-keeper", [this] { run(); });
  former_ = std::exchange(thread_, std::move(thread));
  running_ = true;
}

void Keeper::run() noexcept {
  BatchExecutor& executor = *executor_;
  const bool real = &clock_ == &Clock::real();
  BatchExecutor::News news;
  Outbox out;
  Deadline expected = Deadline::max();
  std::jthread former;                  // joined without the lock, at the end
  std::unique_ptr<BatchExecutor> done;  // destroyed there too
  while (!done) {
    Deadline until = Deadline::max();
    bool over = false;
    {
      const MutexLock lock(mutex_);
      // All losses were handed to the Notifier in the last round.
      if (to_tell_ == 0 && std::exchange(stands_by_, false)) notifier_.stand_by(false);
      const Deadline now = LeaseClock::now();
      if (now > expected && now - expected > stall) tell(out, &Observer::stalled, {}, {.elapsed = now - expected});
      until = step(news, out);
      if (closed_) until = std::min(until, close_by_);
      over = this->over();
      wake_at_ = until;
    }
    const bool served = deliver(out);
    const Deadline now = LeaseClock::now();
    (void)attempt([&] { return executor.flush({deadline_after(now, longest_write), {}}), true; });
    news.answers.clear();
    news.partial.clear();
    news.no_connection.reset();
    news.connect_time.reset();
    news.server.clear();
    news.one_down.reset();
    if (over) {
      const MutexLock lock(mutex_);
      if (!served) busy_until_ = now;
      if (!this->over()) continue;  // new work came while the mutex was free
      running_ = false;
      done = std::move(executor_);
      former = std::move(former_);
      continue;
    }
    until = real ? std::min(until, deadline_after(now, served ? longest_wait : until_next_thread))
                 : deadline_after(now, fake_clock_step);
    if (starved_) until = std::min(until, deadline_after(now, short_of_memory));
    if (!attempt([&] { return executor.wait(until, news), true; })) std::this_thread::sleep_for(short_of_memory);
    expected = std::max(until, now);
  }
}

// Whether the thread may end: there is no work left, or no time left for it after close().
bool Keeper::over() {
  const Deadline now = LeaseClock::now();
  if (closed_) return orphans_.empty() || now >= close_by_;
  if (!orphans_.empty() || kept_ > 0) busy_until_ = now;
  return now - busy_until_ >= linger;
}

bool Keeper::deliver(Outbox& out) noexcept {
  out.signals = 0;
  return notifier_.post(out.stops, out.losses, out.events);
}

void Keeper::call_here(Outbox& out) const noexcept {
  const std::shared_ptr<LeaseStore> store = store_;
  const std::shared_ptr<Observer> observer = observer_;
  while (!out.stops.empty()) out.stops.pop()->stop();
  while (!out.losses.empty()) out.losses.pop()->lose();
  if (observer) out.events.tell(*observer, store->server(), Deadline::max());
}

void Keeper::tell(Outbox& out, EventQueue::Method method, std::string_view key, const Event& event,
                  std::shared_ptr<const Error> error) noexcept {
  if (observer_) out.events.add(method, name_under(prefix_, key), event, std::move(error));
}

void Keeper::tell_renewal(Outbox& out, EventQueue::Method method, const Kept& kept, const Event& event,
                          std::shared_ptr<const Error> error) noexcept {
  if (observer_) out.events.add(method, name_under(prefix_, kept.key()), event, std::move(error), true);
}

void Keeper::adopt(Orphan orphan, Deadline first, Outbox& out) {
  const auto dropped = orphans_.add(std::move(orphan), first);
  if (dropped) give_up(*dropped, Errc::unknown_outcome, "too many others were to be withdrawn", out);
}

void Keeper::give_up(const Orphan& orphan, Errc code, std::string_view why, Outbox& out) noexcept {
  if (!observer_) return;
  tell(out, &Observer::orphan_withdrawn, orphan.key, {}, shared_error([&] {
         return Error{code, fmt::format("what a lost call or a lost lease may have left of {} at {} was not withdrawn: "
                                        "{}. It ends with its ttl at the latest",
                                        in_quotes(orphan.key), store_->server(), why)};
       }));
}

}  // namespace redlease::inline v0::detail
