#pragma once
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <set>
#include <thread>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// The threads for work that can only block: DNS lookups, loading TLS files, and the program's credentials provider.
// Such work may hang, so a job never waits behind another: the pool starts a thread if none is idle, and each user
// bounds its own jobs. An idle thread ends after a second. Thread-safe.
class HelperPool {
 public:
  using JobId = std::uint64_t;

  // The pool of this process.
  static HelperPool& get();

  // The job must not throw. It may outlive its Client. Throws std::system_error if no thread can be started.
  JobId submit(std::function<void()> job);
  // Waits until the job has returned and is destroyed, or until the deadline.
  void wait(JobId, Deadline);
  // Ends the idle threads. A Client calls this at its end, so that the library can be unloaded afterwards.
  void join_idle() noexcept;

 private:
  struct Worker {
    std::jthread thread;
    bool is_idle{true}, must_end{false};
  };
  struct Job {
    JobId id;
    std::function<void()> run;
  };
  void work(std::list<Worker>::iterator self) noexcept;

  std::mutex mutex_;
  std::condition_variable submitted_, finished_;
  std::list<Worker> workers_;
  std::deque<Job> queued_;  // there is an idle worker for each
  std::set<JobId> unfinished_;
  JobId last_id_{0};
};

}  // namespace redlease::inline v0::detail
