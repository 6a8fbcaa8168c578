#include "redlease/detail/background/renewer.hpp"

#include <algorithm>
#include <mutex>
#include <system_error>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis linger{1'000};          // without work, before the task ends
constexpr Millis longest_wait{1'000};    // the kernel's timers stop while the machine is suspended; leases run on
constexpr Millis fake_clock_step{5};     // a test's clock wakes no thread, so it is polled
constexpr Millis until_next_thread{20};  // if none could be started for the program's functions
constexpr Millis stall{100};

}  // namespace

Renewer::Renewer(Backend& backend, CallLoop call_loop, Notifier& notifier, Config config)
    : backend_(backend),
      loop_(backend.loop()),
      call_loop_(call_loop),
      notifier_(notifier),
      config_(std::move(config)),
      real_clock_(&config_.clock == &Clock::real()) {}

void Renewer::keep(RenewalEntry& entry) {
  const std::scoped_lock lock(loop_);
  start();
  take_slot(entry);
  try {
    if (needs_loss_callback(entry)) stand_by();
    schedule(entry);
  } catch (...) {
    free_slot(entry);
    throw;
  }
  // unregister() leaves the lease's timer behind.
  if (timers_.size() > 2 * entry_count_ + 64) {
    timers_.remove_if([this](const RenewalTimer& timer) { return awake(timer, Where::timers) == nullptr; });
  }
  max_op_timeout_ = std::max(max_op_timeout_, entry.plan.op_timeout());
  if (slots_[entry.slot].alarm < wake_at_) wakeup_->post();
}

// One more lease has a loss to report. A thread stands by for that, since it may be impossible to start one then.
void Renewer::stand_by() {
  ++pending_loss_callbacks_;
  if (!stands_by_) notifier_.stand_by(true);
  stands_by_ = true;
}

void Renewer::announce(RenewalEntry& entry) noexcept {
  if (!config_.is_observed) return;
  const std::scoped_lock lock(loop_);
  entry.is_announced = true;
  const std::optional<LossCause> loss = entry.loss.load();
  if (!loss) return;
  report_loss(entry, *loss);
  wakeup_->post();
}

void Renewer::unregister(RenewalEntry& entry) noexcept {
  {
    const std::scoped_lock lock(loop_);
    free_slot(entry);
    busy_until_ = loop_.cached_now();
    entry.plan.end();
  }
  if (entry.loss_callback) entry.loss_callback->withdraw();
}

const std::stop_source& Renewer::stop_source(RenewalEntry& entry) noexcept {
  if (entry.has_stop_source.load(std::memory_order_acquire)) return entry.loss_callback->stop_source();
  const std::scoped_lock lock(loop_);
  const bool counted = needs_loss_callback(entry);
  if (!entry.loss_callback) entry.loss_callback = std::make_shared<LossCallback>();
  entry.loss_callback->make_stop_source(entry.stopped);
  entry.has_stop_source.store(true, std::memory_order_release);
  try {
    if (!counted && needs_loss_callback(entry)) stand_by();
  } catch (const std::system_error&) {
    // Then a thread is started when there is something to report.
  }
  return entry.loss_callback->stop_source();
}

std::shared_ptr<const std::string> Renewer::last_failure(const RenewalEntry& entry) noexcept {
  const std::scoped_lock lock(loop_);
  return entry.failure;
}

bool Renewer::is_caught_up() noexcept {
  const std::scoped_lock lock(loop_);
  if (wakeup_ == nullptr) return true;
  const bool has_calls = !outbox_.stops.empty() || !outbox_.losses.empty() || !outbox_.events.empty();
  const bool has_due = timers_.next() <= config_.clock.now() || !due_.empty();
  if (has_calls || has_due) wakeup_->post();
  return !has_calls && !has_due && in_flight_.empty();
}

Deadline Renewer::close() noexcept {
  const std::scoped_lock lock(loop_);
  task_.cancel();
  wakeup_ = nullptr;
  (void)notifier_.post(outbox_);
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
  if (needs_loss_callback(entry)) --pending_loss_callbacks_;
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
  task_.spawn(run());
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
    if (pending_loss_callbacks_ == 0 && outbox_.losses.empty() && outbox_.stops.empty() &&
        std::exchange(stands_by_, false))
      notifier_.stand_by(false);
    if (const auto late = loop_.now() - until; late > stall && config_.is_observed)
      outbox_.events.add({.kind = Event::Kind::stalled, .elapsed = late});
    wake_at_ = step();

    EventQueue unobserved;
    loop_.take_events(config_.is_observed ? outbox_.events : unobserved);
    const bool served = notifier_.post(outbox_);
    const Deadline now = loop_.now();
    if (!served) busy_until_ = now;
    until = real_clock_ ? std::min<Deadline>(wake_at_, now + (served ? longest_wait : until_next_thread))
                        : now + fake_clock_step;
    until = std::max(now, until);
  } while (!is_idle());
  wakeup_ = nullptr;
}

bool Renewer::is_idle() noexcept {
  const Deadline now = loop_.cached_now();
  if (entry_count_ > 0) busy_until_ = now;
  return now - busy_until_ >= linger;
}

void Renewer::report(const RenewalEntry& entry, Event event) noexcept {
  if (!config_.is_observed) return;
  event.key = name_under(config_.prefix, entry.key());
  if (entry.fence != FencingToken{0}) event.fence = entry.fence;
  event.holder = config_.holder;
  if (entry.label != nullptr) event.label = *entry.label;
  outbox_.events.add(event);
}

}  // namespace redlease::inline v0::detail
