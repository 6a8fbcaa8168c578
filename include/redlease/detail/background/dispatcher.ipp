#include "redlease/detail/background/dispatcher.hpp"

#include <chrono>
#include <cstddef>
#include <system_error>
#include <utility>

#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis dispatcher_linger{1'000};
constexpr std::chrono::microseconds delay_per_operation{200};
constexpr std::size_t max_releases = 2'048;  // in flight, at each server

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
    const bool notified = !submitted_.empty();
    submitted_.push_back(*operation.release());
    ++submitted_count_;
    if (notified) return;
  }
  changed_.notify_all();
}

void Dispatcher::close() noexcept {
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

bool Dispatcher::retire() noexcept {
  const MutexLock lock(mutex_);
  running_ = !submitted_.empty();
  return !running_;
}

Task<Unit> Dispatcher::serve() {
  Broadcast::Listener progress(loop_, changed_);
  Caller* const caller = co_await CurrentCaller();
  IntrusiveList<Operation> queued;
  TaskGroup operations;
  for (bool woken = true;;) {
    {
      const MutexLock lock(mutex_);
      while (Operation* const operation = submitted_.front()) queued.push_back(*operation);
    }
    while (!queued.empty()) operations.spawn(execute(*queued.front(), progress), caller);
    while (Follower* const follower = awaiting_start_.pop_front()) follower->set();
    if (operations.empty() && (!woken || closed_)) co_return Unit{};
    woken = co_await progress.wait(loop_.cached_now() + dispatcher_linger);
  }
}

Task<void> Dispatcher::execute(Operation& operation, Signal& progress) {
  operation.unlink();
  ++started_count_;
  queueing_delay_ += delay_per_operation;
  try {
    co_await operation.run(*this);
  } catch (const std::system_error&) {
    // No thread could be started, or the kernel gave no randomness. finish() finds no result.
  }
  const auto finish = [&] { std::unique_ptr<Operation>(&operation)->finish(); };
  co_await loop_.on_caller(finish);
  queueing_delay_ -= delay_per_operation;
  progress.set();
}

Task<void> Dispatcher::await_release(std::string_view key, std::uint64_t submitted, const Cancellation& cancellation) {
  while (started_count_ < submitted && !loop_.expired(cancellation)) {
    Follower started(loop_);
    awaiting_start_.push_back(started);
    co_await started.wait(cancellation);
  }
  const Releases::key_type first{key, 0}, last{key, last_release_};
  for (;;) {
    const auto found = releases_.lower_bound(first);
    if (found == releases_.end() || found->first > last || loop_.expired(cancellation)) co_return;
    Follower released(loop_);
    found->second.push_back(released);
    co_await released.wait(cancellation);
  }
}

Dispatcher::Release::Release(Dispatcher& dispatcher, std::string_view key, ServerId server)
    : dispatcher_(dispatcher),
      window_(dispatcher.windows_[server]),
      turn_(dispatcher.loop_),
      own_(dispatcher.releases_.try_emplace({key, ++dispatcher.last_release_}).first) {
  if (++window_.size > max_releases) {
    window_.waiting.push_back(turn_);
    dispatcher.queueing_delay_ -= delay_per_operation;
  } else {
    turn_.set();
  }
}

Dispatcher::Release::~Release() {
  --window_.size;
  if (Follower* const next = window_.waiting.pop_front()) {
    dispatcher_.queueing_delay_ += delay_per_operation;
    next->set();
  }
  while (Follower* const follower = own_->second.pop_front()) follower->set();
  dispatcher_.releases_.erase(own_);
}

}  // namespace redlease::inline v0::detail
