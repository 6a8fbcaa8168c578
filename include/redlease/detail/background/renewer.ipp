// The part of the Renewer that registers and unregisters leases, and its main task, Renewer::run().
#include "redlease/detail/background/renewer.hpp"

#include <algorithm>
#include <mutex>
#include <system_error>
#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {
namespace {

// The Renewer's task ends after it has had no work for this long.
constexpr Millis renewer_idle_timeout{1'000};
// The kernel's timers stop while the machine is suspended, but leases keep expiring. So the task never sleeps for
// longer than this without reading the clock.
constexpr Millis max_renewer_sleep{1'000};
// A Clock that the program supplies may jump without waking the task, so such a clock is read at this interval.
constexpr Millis fake_clock_step{5};
// If the Notifier could not start a thread for the program's callbacks, the task makes it try again after this time.
constexpr Millis notifier_retry_interval{20};
// If the task wakes up more than this much later than it planned, the observer gets a `stalled` event.
constexpr Millis renewer_stall_threshold{100};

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
    if (needs_loss_callback(entry)) expect_loss_callback();
    schedule(entry);
    early_.add(entry.slot, entry.plan);
  } catch (...) {
    free_slot(entry);
    throw;
  }
  // unregister() leaves the lease's timer in the queue. Such stale timers are removed once they are the majority, or a
  // program that takes many leases briefly would pile them up.
  if (timers_.size() > 2 * entry_count_ + 64) {
    timers_.remove_if([this](const RenewalTimer& timer) { return entry_of(timer, WaitsFor::timer) == nullptr; });
  }
  max_op_timeout_ = std::max(max_op_timeout_, entry.plan.op_timeout());
  if (std::min(slots_[entry.slot].alarm, early_.alarm()) < wake_at_) wakeup_->post();
}

// Counts one more lease whose holder must be told of a loss. The Notifier reserves a thread for that now, because it
// may be impossible to start one when the loss happens. Throws std::system_error if the thread cannot be started now;
// the lease is counted even then.
void Renewer::expect_loss_callback() {
  loop_.assert_locked();
  ++pending_loss_callbacks_;
  if (!has_reserved_thread_) notifier_.reserve_thread();
  has_reserved_thread_ = true;
}

// Lets the Notifier's reserved thread end once no lease can need it, and all callbacks have been passed to the
// Notifier.
void Renewer::release_unneeded_thread() {
  if (!has_reserved_thread_ || pending_loss_callbacks_ > 0) return;
  if (!outbox_.losses.empty() || !outbox_.stops.empty()) return;
  has_reserved_thread_ = false;
  notifier_.release_reserved_thread();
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
  const std::scoped_lock lock(loop_);
  free_slot(entry);
  busy_until_ = loop_.cached_now();
  entry.plan.end();
}

RenewalEntry* Renewer::kept_entry(Registration registration) const noexcept {
  loop_.assert_locked();
  const Slot& slot = slots_[registration.slot];
  return slot.generation == registration.generation && !slot.entry->loss.load() ? slot.entry : nullptr;
}

bool Renewer::keeps(Registration registration) noexcept {
  const std::scoped_lock lock(loop_);
  return kept_entry(registration) != nullptr;
}

void Renewer::declare_lost(Registration registration, LossCause cause) noexcept {
  const std::scoped_lock lock(loop_);
  RenewalEntry* const entry = kept_entry(registration);
  if (entry == nullptr) return;
  // The holder may have seen the deadline pass, and a loss keeps the cause that it was first given.
  const bool has_expired = config_.clock.now() >= entry->plan.deadline();
  entry->renewals.cancel();
  entry->plan.end();
  lose(*entry, has_expired ? entry->cause_at_deadline() : cause);
  schedule(*entry);
  wakeup_->post();
}

const std::stop_source& Renewer::stop_source(RenewalEntry& entry) noexcept {
  if (entry.has_stop_source.load(std::memory_order_acquire)) return entry.loss_callback->stop_source();
  const std::scoped_lock lock(loop_);
  const bool counted = needs_loss_callback(entry);
  if (!entry.loss_callback) entry.loss_callback = std::make_shared<LossCallback>();
  entry.loss_callback->make_stop_source(entry.stopped);
  entry.has_stop_source.store(true, std::memory_order_release);
  try {
    if (!counted && needs_loss_callback(entry)) expect_loss_callback();
  } catch (const std::system_error&) {
    // The Notifier could not start a thread in advance for reporting a loss. It tries again when a lease is lost.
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
  const Deadline now = config_.clock.now();
  const bool has_due = timers_.next() <= now || !due_.empty() || early_.has_due(now);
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
  loop_.assert_locked();
  REDLEASE_ASSERT(entry.slot == RenewalEntry::no_slot);
  if (free_slot_ == RenewalEntry::no_slot) {
    slots_.emplace_back();
    free_slot_ = static_cast<std::uint32_t>(slots_.size() - 1);
  }
  entry.slot = free_slot_;
  free_slot_ = slots_[entry.slot].next_free;
  Slot& slot = slots_[entry.slot];
  entry.registration = {entry.slot, slot.generation};
  slot.entry = &entry;
  slot.alarm = Deadline::max();
  slot.waits_for = WaitsFor::timer;
  ++entry_count_;
}

void Renewer::free_slot(RenewalEntry& entry) {
  loop_.assert_locked();
  if (entry.slot == RenewalEntry::no_slot) return;
  if (needs_loss_callback(entry)) --pending_loss_callbacks_;
  entry.renewals.cancel();
  early_.remove(entry.slot);
  Slot& slot = slots_[entry.slot];
  slot.entry = nullptr;
  ++slot.generation;
  slot.next_free = free_slot_;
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

// The Renewer's main task. It sleeps until something is due, calls step(), and passes the resulting callbacks and
// events to the Notifier. The program's threads must wake it with Signal::post(). If such a thread used Signal::set(),
// it would run this task itself when it unlocks the loop.
Task<void> Renewer::run() {
  Signal wakeup(loop_);
  wakeup_ = &wakeup;
  wake_at_ = Deadline::min();
  Deadline until = loop_.now();
  do {
    co_await wakeup.wait(until);
    release_unneeded_thread();
    if (const auto late = loop_.now() - until; late > renewer_stall_threshold && config_.is_observed)
      outbox_.events.add({.kind = Event::Kind::stalled, .elapsed = late});
    wake_at_ = step();

    EventQueue unobserved;
    loop_.take_events(config_.is_observed ? outbox_.events : unobserved);
    const bool notifier_has_thread = notifier_.post(outbox_);
    const Deadline now = loop_.now();
    if (notifier_has_thread) {
      until = next_wakeup(now, max_renewer_sleep);
    } else {
      busy_until_ = now;
      until = next_wakeup(now, notifier_retry_interval);
    }
  } while (!is_idle());
  wakeup_ = nullptr;
}

Deadline Renewer::next_wakeup(Deadline now, Millis max_sleep) const noexcept {
  if (!real_clock_) return now + fake_clock_step;
  return std::clamp<Deadline>(wake_at_, now, now + max_sleep);
}

bool Renewer::is_idle() noexcept {
  const Deadline now = loop_.cached_now();
  REDLEASE_ASSERT(pending_loss_callbacks_ <= entry_count_);
  if (entry_count_ > 0) busy_until_ = now;
  return now - busy_until_ >= renewer_idle_timeout;
}

void Renewer::report(const RenewalEntry& entry, Event event) noexcept {
  loop_.assert_locked();
  if (!config_.is_observed) return;
  event.key = name_under(config_.prefix, entry.key);
  if (entry.fence != FencingToken{0}) event.fence = entry.fence;
  event.holder = config_.holder;
  event.since = entry.acquired;
  event.long_lived = entry.long_lived;
  if (entry.label != nullptr) event.label = *entry.label;
  outbox_.events.add(event);
}

}  // namespace redlease::inline v0::detail
