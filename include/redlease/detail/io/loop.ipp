// The part of Loop that polls sockets and timers, and resumes the tasks that have become ready. loop_driver.ipp decides
// which thread does this.
#include "redlease/detail/io/loop.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <system_error>

#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {
namespace {

// The timeout of poll(2) does not advance while the machine is suspended, but our deadlines do. With this limit, the
// loop notices an expired deadline within a second after the machine resumes.
constexpr Millis max_poll{1'000};
// If the process has no file descriptor left for a Waker, other threads cannot interrupt a poll. The loop then looks
// for new work at this interval.
constexpr Millis max_poll_without_waker{2};

class Readiness final : public Pollable {
 public:
  Readiness(Loop& loop, int descriptor, short events) : Pollable(loop), signal(loop) { watch(descriptor, events); }
  Signal signal;

 private:
  void on_ready(short) noexcept override { signal.set(); }
};

}  // namespace

void Pollable::watch(int descriptor, short events) noexcept {
  loop_.assert_locked();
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
  loop_.assert_locked();
  if (!ListHook<FlushTag>::is_linked()) loop_.unflushed_.push_back(*this);
  if (at_once) loop_.flush_at_once_ = true;
}

Loop::Loop(const char* thread_name, std::shared_ptr<Observer> observer, System& system)
    : system_(system), thread_name_(thread_name), observer_(std::move(observer)), random_(system.random_seed()) {}

LeaseClock::duration Loop::random_below(LeaseClock::duration max) noexcept {
  constexpr int steps = 1'024;
  return max / steps * static_cast<int>(random() % steps);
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
  signal.was_ever_posted_ = true;
  posted_.push_back(signal);
  interrupt_poll();
}

void Loop::interrupt_poll() noexcept {
  if (!in_poll_) return;
  in_poll_ = false;
  if (waker_) waker_->set();
}

void Loop::run_ready() noexcept {
  assert_locked();
  while (Signal* const signal = ready_.pop_front()) {
    --suspended_tasks_;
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

// Builds the list of descriptors to poll, with the waker's descriptor at its end. Returns false if no Waker could be
// created, in which case the list has only the sockets.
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

// Releases the lock and waits for a socket, a posted signal or a timer. Then it marks the affected tasks as ready.
// Sockets are handled before timers, so that a request whose reply has arrived does not time out.
void Loop::poll() noexcept {
  REDLEASE_ASSERT(driven_);
  const bool has_waker = prepare_poll();
  const Deadline begun = now();
  const Millis longest = has_waker ? max_poll : max_poll_without_waker;
  poll_until_ = std::clamp<Deadline>(timers_.next(), begun, begun + longest);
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
  if (has_waker && descriptors.back().revents != 0) waker->clear();
  lock();
  // If the loop's own thread has taken over the polling meanwhile, it handles the sockets, and this poll's results are
  // dropped.
  if (takeovers != takeovers_) return;

  const Deadline polled_at = now_;
  for (std::size_t i = 0; i < polled_.size(); ++i) {
    if (polled_[i] != nullptr && descriptors_[i].revents != 0) polled_[i]->on_ready(descriptors_[i].revents);
  }
  {
    const MutexLock lock(post_mutex_);
    in_poll_ = false;
    while (Signal* const signal = posted_.pop_front()) {
      const bool was_posted = signal->posted_.exchange(false);
      if (was_posted) signal->set();
      if (signal->stopped_) signal->schedule();
    }
  }
  // A timer later than this poll's timeout (poll_until_) has to wait for the next poll, even if it is due by now. This
  // thread may have been paused after poll(2) returned, and firing the timer could time out a request whose reply has
  // arrived since.
  while (timers_.next() <= std::min(polled_at, poll_until_)) timers_.top().schedule();
}

}  // namespace redlease::inline v0::detail
