#include "redlease/detail/io/helper_pool.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/process_wide.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis helper_idle_timeout{1'000};

}  // namespace

// This is a weak symbol so that the simulation tests can replace it. They run several simulated processes in one
// address space, and give each a pool of its own.
[[gnu::weak]] HelperPool& HelperPool::get() { return process_wide<HelperPool>(); }

HelperPool::JobId HelperPool::submit(std::function<void()> job) {
  const std::scoped_lock lock(mutex_);
  if (std::cmp_less_equal(std::ranges::count_if(workers_, &Worker::is_idle), queued_.size())) {
    // The worker is prepared in a separate list, so that workers_ is unchanged if start_thread() throws.
    std::list<Worker> added(1);
    added.front().thread = start_thread("redlease-helper", [this, self = added.begin()] { work(self); });
    workers_.splice(workers_.end(), added);
  }
  ++last_id_;
  queued_.push_back({last_id_, std::move(job)});
  unfinished_.insert(last_id_);
  submitted_.notify_one();
  return last_id_;
}

void HelperPool::wait(JobId id, Deadline until) {
  Loop::assert_none_locked();
  std::unique_lock lock(mutex_);
  while (unfinished_.contains(id) && LeaseClock::now() < until)
    finished_.wait_for(lock, std::min<LeaseClock::duration>(time_left(until, LeaseClock::now()), helper_idle_timeout));
}

void HelperPool::join_idle() noexcept {
  Loop::assert_none_locked();
  // Destroying this list joins the threads, which need the mutex to finish. So the list is declared before the lock.
  std::list<Worker> ending;
  const std::scoped_lock lock(mutex_);
  // Queued jobs need the idle threads. Those jobs belong to another Client, which will call join_idle() in its turn.
  if (!queued_.empty()) return;
  for (auto next = workers_.begin(); next != workers_.end();) {
    const auto worker = next++;
    if (!worker->is_idle) continue;
    worker->must_end = true;
    ending.splice(ending.end(), workers_, worker);
  }
  submitted_.notify_all();
}

void HelperPool::work(std::list<Worker>::iterator self) noexcept {
  std::unique_lock lock(mutex_);
  while (submitted_.wait_for(lock, helper_idle_timeout, [&] { return self->must_end || !queued_.empty(); })) {
    if (self->must_end) return;
    Job job = std::move(queued_.front());
    queued_.pop_front();
    self->is_idle = false;
    lock.unlock();
    // The job is both called and destroyed here, so that what it has captured is not destroyed under the mutex.
    std::exchange(job.run, nullptr)();
    lock.lock();
    self->is_idle = true;
    unfinished_.erase(job.id);
    finished_.notify_all();
  }
  // No job came within the idle timeout. A thread cannot join itself, so it detaches before it destroys its Worker.
  self->thread.detach();
  workers_.erase(self);
}

}  // namespace redlease::inline v0::detail
