#pragma once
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

// Runs the asynchronous operations of one Client, and what its Renewer hands to the call loop. Its thread is one
// blocking caller of the call loop on behalf of all of them, so it also runs what they pass to Loop::on_caller(). It
// ends after a second without work. Thread-safe.
class Dispatcher {
 public:
  class Operation : public ListHook<> {
   public:
    virtual ~Operation() = default;
    virtual Task<void> run(Dispatcher&) = 0;
    // Follows run(), even if that threw std::system_error. Like the destructor, it is called without the loop's lock.
    virtual void finish() noexcept = 0;
  };

  // `owner` keeps this object alive while its thread runs.
  Dispatcher(Loop& loop, std::weak_ptr<void> owner) : loop_(loop), owner_(std::move(owner)) {}
  ~Dispatcher() { close(); }

  // Operations start in the order of these calls. It does not take the loop's lock. Throws std::system_error if no
  // thread can be started, and then leaves the operation to the caller.
  void submit(std::unique_ptr<Operation>&);
  // Waits for the operations and for the end of the thread, unless an operation calls this. Later ones still run.
  void close() noexcept;

  // How many operations have been submitted so far. It does not need the loop's lock.
  std::uint64_t submitted_count() const noexcept { return submitted_count_; }

  // The other members are for tasks of the loop.

  // Registers a release while it is in flight. A resend could otherwise put it behind the next acquire of its key.
  class Release;
  // Waits until the first `submitted` operations have started, since any of them may be a release of this key. Then it
  // waits for the key's releases that are in flight. Not for later ones: with shares there may be no gap between them.
  Task<void> await_release(std::string_view key, std::uint64_t submitted, const Cancellation&);
  // Whether await_release() may have anything to wait for.
  bool may_have_releases(std::uint64_t submitted) const noexcept {
    return started_count_ < submitted || !releases_.empty();
  }
  // How long a request may have to queue if all operations that may send one do so at the same time.
  const LeaseClock::duration& queueing_delay() const noexcept { return queueing_delay_; }

 private:
  struct Follower : Signal, ListHook<> {
    using Signal::Signal;
  };
  using Releases = std::map<std::pair<std::string_view, std::uint64_t>, IntrusiveList<Follower>>;  // by key and number
  // The releases at one server.
  struct Window {
    std::size_t size{0};  // of those in flight and those that wait
    IntrusiveList<Follower> waiting;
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
  IntrusiveList<Follower> awaiting_start_;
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

  // Very many guards may end at once. Their releases must fit into the server's backlog and into their timeouts, so
  // each waits for this before it is sent.
  [[nodiscard]] Signal::Awaiter turn() noexcept { return turn_.wait(); }

 private:
  Dispatcher& dispatcher_;
  Window& window_;
  Follower turn_;
  const Releases::iterator own_;
};

}  // namespace redlease::inline v0::detail
