#pragma once
// HelperPool runs the work that would block an event loop: DNS lookups, loading TLS files, and the program's
// credentials provider. All Clients of a process share one pool, whose threads are named redlease-helper. Any thread
// may use it.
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

// A job may hang, so jobs never wait for each other: the pool starts a new thread whenever none is idle. The pool has
// no limit on its threads, so the code that submits jobs must limit their number. An idle thread ends after a second.
class HelperPool {
 public:
  using JobId = std::uint64_t;

  // The pool of this process.
  static HelperPool& get();

  // Runs the job on a helper thread. The job must not throw, and may still be running after the Client that submitted
  // it has been destroyed. Throws std::system_error if no thread can be started.
  JobId submit(std::function<void()> job);
  // Waits until the job has returned and is destroyed, or until the deadline.
  void wait(JobId, Deadline);
  // Ends the idle threads and waits for them. A Client calls this when it is destroyed, so that no idle thread is still
  // running the library's code if the program then unloads the library.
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
  // The jobs that no thread has taken yet. submit() makes sure that there is an idle worker for each of them.
  std::deque<Job> queued_;
  std::set<JobId> unfinished_;
  JobId last_id_{0};
};

}  // namespace redlease::inline v0::detail
