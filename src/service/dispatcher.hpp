#pragma once
#include <cstdint>
#include <map>
#include <memory>
#include <stop_token>
#include <string_view>
#include <thread>
#include <utility>

#include "../base/intrusive_list.hpp"
#include "../base/mutex.hpp"
#include "../io/loop.hpp"

namespace redlease::inline v0::detail {

// Runs the asynchronous operations of one Client. Its thread is one blocking caller of the call loop on behalf of all
// of them, so it also runs what they pass to Loop::on_caller(). It ends after a second without work. Thread-safe.
class Dispatcher {
 public:
  class Operation : public ListHook<> {
   public:
    virtual ~Operation() = default;
    virtual Task<void> run(Dispatcher&) = 0;
    // Follows run(), even if that threw. Like the destructor, it is called without the loop's lock.
    virtual void finish() noexcept = 0;
  };

  explicit Dispatcher(Loop& loop) : loop_(loop) {}
  ~Dispatcher() { close(); }

  // Operations start in the order of these calls. `owner` keeps this object alive. Throws std::system_error if no
  // thread can be started, and then leaves the operation to the caller.
  void submit(std::unique_ptr<Operation>&, std::shared_ptr<void> owner);
  // Stops closed() and waits for the operations, unless one of them calls this. Later ones still run.
  void close() noexcept;
  std::stop_token closed() const noexcept { return closed_.get_token(); }

  // The other members are for Operation::run().

  // Registers a release while it is in flight. A resend could otherwise put it behind the next acquire of its key.
  class Release;
  // Waits for the releases of this key that are in flight now. Not for later ones: with shares there may be no gap.
  Task<void> await_release(std::string_view key, const Limits&);
  // How long a request may have to queue if all operations send one at the same time.
  const LeaseClock::duration& queueing_delay() const noexcept { return queueing_delay_; }

 private:
  struct Follower : Signal, ListHook<> {
    using Signal::Signal;
  };
  using Releases = std::map<std::pair<std::string_view, std::uint64_t>, IntrusiveList<Follower>>;  // by key and number

  void run_thread() noexcept;
  Task<Unit> serve();
  bool retire() noexcept;
  Task<void> execute(Operation&, Signal& progress);

  Loop& loop_;
  std::stop_source closed_;
  Releases releases_;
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
  Release(Dispatcher&, std::string_view key);
  Release(const Release&) = delete;
  Release& operator=(const Release&) = delete;
  ~Release();

 private:
  Releases& all_;
  const Releases::iterator own_;
};

}  // namespace redlease::inline v0::detail
