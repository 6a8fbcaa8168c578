#include "redlease/detail/background/dispatcher.hpp"

#include <chrono>
#include <cstddef>
#include <system_error>
#include <utility>

#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis dispatcher_idle_timeout{1'000};
// How much each running operation adds to the estimate that queueing_delay() returns.
constexpr std::chrono::microseconds delay_per_operation{200};
// The largest number of releases that may be in flight at one server.
constexpr std::size_t max_releases = 2'048;

}  // namespace

void Dispatcher::submit(std::unique_ptr<Operation>& operation) {
  {
    const MutexLock lock(mutex_);
    if (!running_) {
      thread_ = start_thread("redlease-async", [this, owner = owner_.lock(), former = std::move(thread_)]() mutable {
        join(former);
        run_thread();
      });
      running_ = true;
    }
    // If the list already has an operation, whoever submitted that one wakes the thread, which then takes the whole
    // list.
    const bool notified = !submitted_.empty();
    submitted_.push_back(*operation.release());
    ++submitted_count_;
    if (notified) return;
  }
  changed_.notify_all();
}

void Dispatcher::close() noexcept {
  Loop::assert_none_locked();
  closed_ = true;
  changed_.notify_all();
  std::jthread thread;
  {
    const MutexLock lock(mutex_);
    thread.swap(thread_);
  }
  join(thread);
}

void Dispatcher::run_thread() noexcept {
  do {
    loop_.run([this] { return serve(); });
  } while (!retire());
}

// Marks the thread as ended and returns true, unless an operation has been submitted since serve() last looked.
bool Dispatcher::retire() noexcept {
  const MutexLock lock(mutex_);
  running_ = !submitted_.empty();
  return !running_;
}

// Starts a task for each submitted operation. It returns when no operation is running, and either nothing has happened
// for a second or the Dispatcher is closed.
Task<Unit> Dispatcher::serve() {
  Broadcast::Listener progress(loop_, changed_);
  Caller* const caller = co_await CurrentCaller();
  IntrusiveList<Operation> queued;
  TaskGroup operations;
  bool woken = true;
  for (;;) {
    {
      const MutexLock lock(mutex_);
      while (Operation* const operation = submitted_.front()) queued.push_back(*operation);
    }
    while (!queued.empty()) operations.spawn(execute(*queued.front(), progress), caller);
    while (WaitingTask* const waiting = awaiting_start_.pop_front()) waiting->set();
    if (operations.empty() && (!woken || closed_)) co_return Unit{};
    woken = co_await progress.wait(loop_.cached_now() + dispatcher_idle_timeout);
  }
}

Task<void> Dispatcher::execute(Operation& operation, Signal& progress) {
  operation.unlink();
  ++started_count_;
  queueing_delay_ += delay_per_operation;
  try {
    co_await operation.run(*this);
  } catch (const std::system_error&) {
    // The operation could not start a thread, or got no random bytes for an owner token. Its finish() is still called,
    // and has to deal with the missing result.
  }
  const auto finish = [&] {
    Loop::assert_none_locked();
    const std::unique_ptr<Operation> owned(&operation);
    owned->finish();
  };
  co_await loop_.on_caller(finish);
  queueing_delay_ -= delay_per_operation;
  progress.set();
}

Task<void> Dispatcher::await_release(std::string_view key, std::uint64_t submitted, const Cancellation& cancellation) {
  while (started_count_ < submitted && !loop_.expired(cancellation)) {
    WaitingTask started(loop_);
    awaiting_start_.push_back(started);
    co_await started.wait(cancellation);
  }
  const Releases::key_type first{key, 0}, last{key, last_release_};
  for (;;) {
    const auto found = releases_.lower_bound(first);
    if (found == releases_.end() || found->first > last || loop_.expired(cancellation)) co_return;
    WaitingTask released(loop_);
    found->second.push_back(released);
    co_await released.wait(cancellation);
  }
}

Dispatcher::Release::Release(Dispatcher& dispatcher, std::string_view key, ServerId server)
    : dispatcher_(dispatcher),
      window_(dispatcher.windows_[server]),
      turn_(dispatcher.loop_),
      own_(dispatcher.releases_.try_emplace({key, ++dispatcher.last_release_}).first) {
  ++window_.size;
  if (window_.size > max_releases) {
    window_.waiting.push_back(turn_);
    // A release that is waiting for its turn sends nothing, so it does not delay other requests.
    dispatcher.queueing_delay_ -= delay_per_operation;
  } else {
    turn_.set();
  }
}

Dispatcher::Release::~Release() {
  --window_.size;
  if (WaitingTask* const next = window_.waiting.pop_front()) {
    dispatcher_.queueing_delay_ += delay_per_operation;
    next->set();
  }
  while (WaitingTask* const waiting = own_->second.pop_front()) waiting->set();
  dispatcher_.releases_.erase(own_);
}

}  // namespace redlease::inline v0::detail
