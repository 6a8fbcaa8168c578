#include "redlease/detail/io/signal.hpp"

#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

Signal::Signal(Loop& loop) : loop_(loop) {
  loop_.assert_locked();
  loop_.timers_.reserve_one();
}

Signal::~Signal() {
  loop_.assert_locked();
  on_stop_.reset();
  if (was_ever_posted_) {
    const MutexLock lock(loop_.post_mutex_);
    ListHook<PostedTag>::unlink();
  }
  if (task_) --loop_.suspended_tasks_;
  loop_.timers_.remove(*this);
  loop_.timers_.release_one();
}

void Signal::set() noexcept {
  loop_.assert_locked();
  set_ = true;
  schedule();
}

void Signal::post() noexcept {
  posted_ = true;
  loop_.post(*this);
}

void Signal::OnStop::operator()() const noexcept {
  signal.stopped_ = true;
  signal.loop_.post(signal);
}

void Signal::suspend(std::coroutine_handle<> task) noexcept {
  loop_.assert_locked();
  REDLEASE_ASSERT(!task_);  // only one task at a time may wait
  task_ = task;
  ++loop_.suspended_tasks_;
  if (deadline_ != Deadline::max()) loop_.timers_.add(*this);
}

void Signal::schedule() noexcept {
  if (!task_ || ListHook<ReadyTag>::is_linked()) return;
  loop_.timers_.remove(*this);
  loop_.ready_.push_back(*this);
}

bool Signal::consume() noexcept {
  on_stop_.reset();
  stopped_.store(false, std::memory_order_relaxed);
  return std::exchange(set_, false);
}

void TimerQueue::reserve_one() {
  if (reserved_ == heap_.capacity()) heap_.reserve(2 * reserved_ + 16);
  ++reserved_;
}

void TimerQueue::add(Signal& signal) noexcept {
  REDLEASE_ASSERT(signal.timer_ == Signal::no_timer);
  REDLEASE_ASSERT(heap_.size() < reserved_);
  heap_.emplace_back();
  sift(heap_.size() - 1, {signal.deadline_, &signal});
}

void TimerQueue::remove(Signal& signal) noexcept {
  if (signal.timer_ == Signal::no_timer) return;
  const std::size_t hole = std::exchange(signal.timer_, Signal::no_timer);
  const Timer last = heap_.back();
  heap_.pop_back();
  if (hole < heap_.size()) sift(hole, last);
}

// Puts `timer` into the heap, in which the position `hole` is vacant. The vacancy is first moved up or down to where
// the timer's deadline keeps the heap in order.
void TimerQueue::sift(std::size_t hole, Timer timer) noexcept {
  const auto fill = [&](const Timer& with) {
    heap_[hole] = with;
    with.signal->timer_ = static_cast<std::uint32_t>(hole);
  };
  while (hole > 0) {
    const std::size_t parent = (hole - 1) / 2;
    if (heap_[parent].deadline <= timer.deadline) break;
    fill(heap_[parent]);
    hole = parent;
  }
  for (std::size_t child = 2 * hole + 1; child < heap_.size(); child = 2 * hole + 1) {
    if (child + 1 < heap_.size() && heap_[child + 1].deadline < heap_[child].deadline) ++child;
    if (heap_[child].deadline >= timer.deadline) break;
    fill(heap_[child]);
    hole = child;
  }
  fill(timer);
}

Broadcast::Listener::Listener(Loop& loop, Broadcast& source) : Signal(loop), source_(source) {
  const MutexLock lock(source_.mutex_);
  source_.listeners_.push_back(*this);
}

Broadcast::Listener::~Listener() {
  const MutexLock lock(source_.mutex_);
  ListHook<Broadcast>::unlink();
}

void Broadcast::notify_all() noexcept {
  const MutexLock lock(mutex_);
  listeners_.for_each([](Listener& listener) { listener.post(); });
}

}  // namespace redlease::inline v0::detail
