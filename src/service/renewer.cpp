#include "renewer.hpp"

#include <algorithm>
#include <mutex>
#include <new>
#include <utility>

#include "../base/helper_names.hpp"
#include "../base/out_of_memory.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis linger{1'000};          // without work, before the task ends
constexpr Millis longest_wait{1'000};    // the kernel's timers stop while the machine is suspended; leases run on
constexpr Millis fake_clock_step{5};     // a test's clock wakes no thread, so it is polled
constexpr Millis until_next_thread{20};  // if none could be started for the program's functions
constexpr Millis stall{100};

}  // namespace

Renewer::Renewer(Backend& backend, CallLoop call_loop, Notifier& notifier, std::shared_ptr<LeaseStore> store,
                 std::shared_ptr<Observer> observer, const Clock& clock, std::string prefix, std::stop_token stopped)
    : backend_(backend),
      loop_(backend.loop()),
      call_loop_(call_loop),
      notifier_(notifier),
      store_(std::move(store)),
      observer_(std::move(observer)),
      clock_(clock),
      real_clock_(&clock == &Clock::real()),
      prefix_(std::move(prefix)),
      stopped_(std::move(stopped)) {}

void Renewer::keep(RenewalEntry& entry) {
  const std::scoped_lock lock(loop_);
  if (closed_) return;
  start();
  timers_.make_room(std::max(timers_.size(), entry_count_) + 1);
  take_slot(entry);
  try {
    if (needs_notice(entry)) stand_by();
  } catch (...) {
    free_slot(entry);
    throw;
  }
  schedule(entry);
  // unregister() leaves the lease's node behind.
  if (timers_.size() > 2 * entry_count_ + 64) {
    timers_.sweep([this](const TimerHeap::Node& node) { return awake(node, Where::timers) == nullptr; });
  }
  max_op_timeout_ = std::max(max_op_timeout_, entry.plan.op_timeout());
  if (slots_[entry.slot].alarm < wake_at_ || out_of_step_) wakeup_->post();
}

// One more lease has a loss to report. A thread stands by for that, since it may be impossible to start one then.
void Renewer::stand_by() {
  ++pending_notices_;
  if (!stands_by_) notifier_.stand_by(true);
  stands_by_ = true;
}

void Renewer::unregister(RenewalEntry& entry) noexcept {
  {
    const std::scoped_lock lock(loop_);
    free_slot(entry);
    busy_until_ = loop_.cached_now();
    entry.plan.end();
  }
  if (entry.notice) entry.notice->withdraw();
}

std::stop_token Renewer::stop_token(RenewalEntry& entry) noexcept {
  if (entry.has_stop_token.load(std::memory_order_acquire)) return entry.notice->stop_token(false);
  const std::scoped_lock lock(loop_);
  const bool counted = needs_notice(entry);
  std::stop_token token;
  try {
    if (!entry.notice) entry.notice = std::make_shared<Notice>();
    token = entry.notice->stop_token(entry.stopped);
    entry.has_stop_token.store(true, std::memory_order_release);
  } catch (const std::bad_alloc&) {
    return stopped_;  // better than a token that is never stopped
  }
  try {
    if (!counted && needs_notice(entry)) stand_by();
  } catch (...) {
    // Then a thread is started when there is something to report.
  }
  return token;
}

bool Renewer::notice(RenewalEntry& entry) noexcept {
  if (!closed_ && entry.loss.load()) return true;
  Outbox out;
  {
    const std::scoped_lock lock(loop_);
    if (!closed_) return true;
    while (entry.plan.signal().at <= clock_.now()) signal(entry, out);  // first to stop the work, then the loss
  }
  call_here(out);
  return false;
}

Deadline Renewer::close() noexcept {
  std::unique_lock lock(loop_);
  closed_ = true;
  for (const Slot& slot : slots_) {
    if (slot.entry != nullptr) free_slot(*slot.entry);
  }
  if (wakeup_ != nullptr) {
    wakeup_->post();
    lock.unlock();
    finished_.wait();
    lock.lock();  // now the task's frame is gone too
  }
  return loop_.now() + max_op_timeout_;
}

void Renewer::take_slot(RenewalEntry& entry) {
  if (free_slot_ == RenewalEntry::no_slot) {
    if (slots_.size() == slots_.capacity()) slots_.reserve(slots_.size() + slots_.size() / 8 + 64);
    slots_.emplace_back();
    free_slot_ = static_cast<std::uint32_t>(slots_.size() - 1);
  }
  entry.slot = free_slot_ & RenewalEntry::no_slot;
  free_slot_ = slots_[entry.slot].next_free;
  Slot& slot = slots_[entry.slot];
  slot.entry = &entry;
  slot.alarm = Deadline::max();
  slot.where = Where::timers;
  ++entry_count_;
}

void Renewer::free_slot(RenewalEntry& entry) {
  if (entry.slot == RenewalEntry::no_slot) return;
  if (needs_notice(entry)) --pending_notices_;
  entry.renewals.cancel();
  Slot& slot = slots_[entry.slot];
  slot.entry = nullptr;
  ++slot.generation;
  slot.next_free = free_slot_ & RenewalEntry::no_slot;
  free_slot_ = entry.slot;
  entry.slot = RenewalEntry::no_slot;
  --entry_count_;
}

void Renewer::start() {
  busy_until_ = loop_.cached_now();
  if (wakeup_ != nullptr) return;
  loop_.ensure_thread();
  backend_.stand_by(true);
  task_.spawn(run());
  if (wakeup_ == nullptr) throw std::bad_alloc();
}

// The program's threads wake it with post(), because set() would make them run it.
Task<void> Renewer::run() {
  Signal wakeup(loop_);
  wakeup_ = &wakeup;
  wake_at_ = Deadline::min();
  Deadline until = loop_.now();
  do {
    co_await wakeup.wait(until);
    // All losses were handed to the Notifier in the last step.
    if (pending_notices_ == 0 && outbox_.losses.empty() && outbox_.stops.empty() && std::exchange(stands_by_, false))
      notifier_.stand_by(false);
    if (const auto late = loop_.now() - until; late > stall) notify(outbox_, &Observer::stalled, {}, {.elapsed = late});
    wake_at_ = step();

    EventQueue unobserved;
    loop_.take_events(observer_ ? outbox_.events : unobserved);
    const bool served = notifier_.post(outbox_.stops, outbox_.losses, outbox_.events);
    const Deadline now = loop_.now();
    if (!served) busy_until_ = now;
    until = real_clock_ ? std::min<Deadline>(wake_at_, now + (served ? longest_wait : until_next_thread))
                        : now + fake_clock_step;
    until = std::max(now, until);
  } while (!is_finished());
  backend_.stand_by(false);
  wakeup_ = nullptr;
  if (closed_) finished_.post();
}

bool Renewer::is_finished() noexcept {
  const Deadline now = loop_.cached_now();
  if (entry_count_ > 0) busy_until_ = now;
  return closed_ || now - busy_until_ >= linger;
}

void Renewer::call_here(Outbox& out) const noexcept {
  const std::shared_ptr<LeaseStore> store = store_;
  const std::shared_ptr<Observer> observer = observer_;
  while (!out.stops.empty()) out.stops.pop()->stop();
  while (!out.losses.empty()) out.losses.pop()->lose();
  if (observer) out.events.deliver(*observer, store->server(), Deadline::max());
}

void Renewer::notify(Outbox& out, EventQueue::Method method, std::string_view key, const Event& event,
                     std::shared_ptr<const Error> error) noexcept {
  if (observer_) out.events.add(method, name_under(prefix_, key), event, std::move(error));
}

void Renewer::notify_renewal(EventQueue::Method method, const RenewalEntry& entry, const Event& event) noexcept {
  if (!observer_) return;
  auto error = event.error != nullptr ? shared_error([&] { return *event.error; }) : nullptr;
  outbox_.events.add(method, name_under(prefix_, entry.key()), event, std::move(error), true);
}

}  // namespace redlease::inline v0::detail
