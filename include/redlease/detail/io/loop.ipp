#include "redlease/detail/io/loop.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <system_error>

namespace redlease::inline v0::detail {
namespace {

constexpr Millis max_poll{1'000};   // poll does not count a suspend
constexpr Millis degraded_poll{2};  // if no descriptor is left for the waker

class Readiness final : public Pollable {
 public:
  Readiness(Loop& loop, int descriptor, short events) : Pollable(loop), signal(loop) { watch(descriptor, events); }
  Signal signal;

 private:
  void on_ready(short) noexcept override { signal.set(); }
};

}  // namespace

void Pollable::watch(int descriptor, short events) noexcept {
  if (interest_.fd == descriptor && interest_.events == events) return;
  if ((interest_.events & POLLOUT) != 0) --loop_.writers_;
  if ((events & POLLOUT) != 0) ++loop_.writers_;
  interest_ = {descriptor, events, 0};
  loop_.pollables_.push_back(*this);
  loop_.poll_outdated_ = true;
}

void Pollable::unwatch() noexcept {
  watch(-1, 0);
  ListHook<Pollable>::unlink();
  ListHook<FlushTag>::unlink();
  if (index_ < loop_.polled_.size() && loop_.polled_[index_] == this) loop_.polled_[index_] = nullptr;
}

void Pollable::schedule_flush(bool at_once) noexcept {
  if (!ListHook<FlushTag>::is_linked()) loop_.unflushed_.push_back(*this);
  if (at_once) loop_.flush_at_once_ = true;
}

Loop::Loop(const char* thread_name, std::shared_ptr<Observer> observer, System& system)
    : system_(system), thread_name_(thread_name), observer_(std::move(observer)), random_(system.random_seed()) {}

LeaseClock::duration Loop::random_below(LeaseClock::duration max) noexcept {
  constexpr int steps = 1'024;
  return max / steps * static_cast<int>(random_() % steps);
}

Task<void> Loop::sleep_until(Deadline deadline) {
  Signal never(*this);
  co_await never.wait(deadline);
}

Task<void> Loop::sleep_until(Deadline deadline, const Cancellation& cancellation) {
  Signal never(*this);
  co_await never.wait(std::min(deadline, cancellation.deadline), cancellation.stop);
}

Task<bool> Loop::wait_ready(const Stream& stream, short events, const Cancellation& cancellation) {
  Readiness readiness(*this, stream.descriptor(), events);
  co_return co_await readiness.signal.wait(cancellation);
}

void Loop::post(Signal& signal) noexcept {
  const MutexLock lock(post_mutex_);
  signal.shared_ = true;
  posted_.push_back(signal);
  interrupt_poll();
}

void Loop::interrupt_poll() noexcept {
  if (std::exchange(in_poll_, false) && waker_) waker_->set();
}

void Loop::run_ready() noexcept {
  while (Signal* const signal = ready_.pop_front()) {
    --suspended_;
    std::exchange(signal->task_, {}).resume();
  }
}

void Loop::run_and_flush() noexcept {
  do {
    run_ready();
    while (Pollable* const pollable = unflushed_.pop_front()) pollable->flush();
  } while (!ready_.empty());
  flush_at_once_ = false;
}

// Lists the descriptors, the waker's last. False: the waker is missing.
bool Loop::prepare_poll() noexcept {
  descriptors_.clear();
  polled_.clear();
  poll_outdated_ = false;
  pollables_.for_each([this](Pollable& pollable) {
    pollable.index_ = polled_.size();
    descriptors_.push_back(pollable.interest_);
    polled_.push_back(&pollable);
  });
  try {
    if (!waker_) waker_ = std::make_unique<Waker>();
  } catch (const std::system_error&) {
    return false;
  }
  descriptors_.push_back({waker_->descriptor(), POLLIN, 0});
  return true;
}

// Waits without the lock, then makes tasks ready. Sockets come first: a reply is worth more than a timeout.
void Loop::poll() noexcept {
  const bool complete = prepare_poll();
  const Deadline begun = now();
  poll_until_ = std::clamp<Deadline>(timers_.next(), begun, begun + (complete ? max_poll : degraded_poll));
  auto timeout = poll_until_ - begun;
  {
    const MutexLock lock(post_mutex_);
    in_poll_ = posted_.empty();
    if (!in_poll_) timeout = {};
  }

  const std::span<pollfd> descriptors(descriptors_);
  Waker* const waker = waker_.get();
  const std::size_t takeovers = takeovers_;
  release_mutex();
  system_.poll(descriptors, timeout);
  if (complete && descriptors.back().revents != 0) waker->clear();
  lock();
  if (takeovers != takeovers_) return;

  const Deadline polled_at = now_;
  for (std::size_t i = 0; i < polled_.size(); ++i) {
    if (polled_[i] != nullptr && descriptors_[i].revents != 0) polled_[i]->on_ready(descriptors_[i].revents);
  }
  {
    const MutexLock lock(post_mutex_);
    in_poll_ = false;
    while (Signal* const signal = posted_.pop_front()) {
      if (signal->posted_.exchange(false)) signal->set();
      if (signal->stopped_) signal->schedule();
    }
  }
  // A later timer needs another poll: this thread may have been paused after this one, and the reply be there by now.
  while (timers_.next() <= std::min(polled_at, poll_until_)) timers_.top().schedule();
}

}  // namespace redlease::inline v0::detail
