#include "redlease/detail/io/helper_pool.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/process_wide.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis helper_linger{1'000};

}  // namespace

// Weak, since the simulation runs several processes in one address space, and gives each a pool of its own.
[[gnu::weak]] HelperPool& HelperPool::get() { return process_wide<HelperPool>(); }

HelperPool::JobId HelperPool::submit(std::function<void()> job) {
  const std::scoped_lock lock(mutex_);
  if (std::cmp_less_equal(std::ranges::count_if(workers_, &Worker::is_idle), queued_.size())) {
    std::list<Worker> added(1);  // joins the others only if its thread starts
    added.front().thread = start_thread("redlease-helper", [this, self = added.begin()] { work(self); });
    workers_.splice(workers_.end(), added);
  }
  queued_.push_back({++last_id_, std::move(job)});
  unfinished_.insert(last_id_);
  submitted_.notify_one();
  return last_id_;
}

void HelperPool::wait(JobId id, Deadline until) {
  std::unique_lock lock(mutex_);
  while (unfinished_.contains(id) && LeaseClock::now() < until)
    finished_.wait_for(lock, std::min<LeaseClock::duration>(time_left(until, LeaseClock::now()), helper_linger));
}

void HelperPool::join_idle() noexcept {
  std::list<Worker> ending;  // destroyed, and so joined, after the unlock
  const std::scoped_lock lock(mutex_);
  if (!queued_.empty()) return;  // another Client is using the pool, and calls this at its own end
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
  while (submitted_.wait_for(lock, helper_linger, [&] { return self->must_end || !queued_.empty(); })) {
    if (self->must_end) return;
    Job job = std::move(queued_.front());
    queued_.pop_front();
    self->is_idle = false;
    lock.unlock();
    std::exchange(job.run, nullptr)();
    lock.lock();
    self->is_idle = true;
    unfinished_.erase(job.id);
    finished_.notify_all();
  }
  self->thread.detach();
  workers_.erase(self);
}

}  // namespace redlease::inline v0::detail
