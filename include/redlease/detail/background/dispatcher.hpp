#pragma once
// The Dispatcher runs operations on a Client's call loop for threads that must not block. It serves AsyncClient and
// AsioClient, guards that do not wait for their release, and the Renewer. Any thread may submit an operation.
//
// The Dispatcher's thread, redlease-async, makes one long Loop::run() call in which each operation is a task. So it is
// also the thread that executes what the operations pass to Loop::on_caller(). It ends after a second without work.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/base/mutex.hpp"

namespace redlease::inline v0::detail {

class Dispatcher {
 public:
  class Operation : public ListHook<> {
   public:
    virtual ~Operation() = default;
    virtual Task<void> run(Dispatcher&) = 0;
    // Called after run() has ended, even if run() threw std::system_error. finish() and the destructor run on the
    // Dispatcher's thread without the loop's lock, so they may call the program's code.
    virtual void finish() noexcept = 0;
  };

  // `owner` is the object that owns this Dispatcher. The Dispatcher's thread holds a shared_ptr to it, so that neither
  // is destroyed while operations are running.
  Dispatcher(Loop& loop, std::weak_ptr<void> owner) : loop_(loop), owner_(std::move(owner)) {}
  ~Dispatcher() { close(); }

  // Takes ownership of the operation and queues it, without taking the loop's lock. Operations start in the order in
  // which they were submitted. Throws std::system_error if no thread can be started, and then the caller still owns the
  // operation.
  void submit(std::unique_ptr<Operation>&);
  // Waits until all operations have finished and the Dispatcher's thread has ended. If it is called on that thread, it
  // does not wait. Operations that are submitted afterwards still run.
  void close() noexcept;

  // How many operations have been submitted so far. It does not need the loop's lock.
  std::uint64_t submitted_count() const noexcept { return submitted_count_; }

  // The remaining members may be used only by tasks of the call loop, which hold its lock.

  // An operation that releases a lease holds a Release until it is done, so that acquires of the same key can wait for
  // it. An acquire could otherwise overtake a release that is queued or has to be resent, and find the lease busy.
  class Release;
  // Makes an acquire wait for earlier releases of its key. `submitted` is what submitted_count() returned when the
  // acquire began. The task waits until that many operations have started, since any of them may be such a release, and
  // then for the key's releases that are in progress. It ignores releases that start later, because on a busy semaphore
  // some release may always be in progress, and the wait would not end.
  Task<void> await_release(std::string_view key, std::uint64_t submitted, const Cancellation&);
  // Whether await_release() may have anything to wait for.
  bool may_have_releases(std::uint64_t submitted) const noexcept {
    return started_count_ < submitted || !releases_.empty();
  }
  // An estimate of how long a request would wait for its turn if all running operations sent one at the same time.
  const LeaseClock::duration& queueing_delay() const noexcept { return queueing_delay_; }

 private:
  struct WaitingTask : Signal, ListHook<> {
    using Signal::Signal;
  };
  // The releases in progress, by key and serial number. Each has a list of the acquires that are waiting for it.
  using Releases = std::map<std::pair<std::string_view, std::uint64_t>, IntrusiveList<WaitingTask>>;
  // Limits the number of releases that are in flight at one server.
  struct Window {
    // Counts both the releases in flight and those in `waiting`.
    std::size_t size{0};
    IntrusiveList<WaitingTask> waiting;
  };

  void run_thread() noexcept;
  Task<Unit> serve();
  bool retire() noexcept;
  Task<void> execute(Operation&, Signal& progress);

  Loop& loop_;
  const std::weak_ptr<void> owner_;
  std::atomic<bool> closed_{false};
  std::atomic<std::uint64_t> submitted_count_{0};
  std::uint64_t started_count_{0};
  IntrusiveList<WaitingTask> awaiting_start_;
  Releases releases_;
  std::map<ServerId, Window> windows_;
  std::uint64_t last_release_{0};
  LeaseClock::duration queueing_delay_{};

  Mutex mutex_;
  IntrusiveList<Operation> submitted_ REDLEASE_GUARDED_BY(mutex_);
  bool running_ REDLEASE_GUARDED_BY(mutex_){false};
  std::jthread thread_ REDLEASE_GUARDED_BY(mutex_);
  Broadcast changed_;
};

class Dispatcher::Release {
 public:
  Release(Dispatcher&, std::string_view key, ServerId);
  Release(const Release&) = delete;
  Release& operator=(const Release&) = delete;
  ~Release();

  // Await this before sending the release. It waits while too many releases are in flight at the same server. If very
  // many guards end at once, their releases would otherwise overflow the connection's backlog or time out in it.
  [[nodiscard]] Signal::Awaiter turn() noexcept { return turn_.wait(); }

 private:
  Dispatcher& dispatcher_;
  Window& window_;
  WaitingTask turn_;
  const Releases::iterator own_;
};

}  // namespace redlease::inline v0::detail
