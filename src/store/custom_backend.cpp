#include "custom_backend.hpp"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <variant>

#include "../io/future.hpp"
#include "../os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

// Runs jobs one after the other, on a thread of its own.
class Worker {
 public:
  using Job = std::function<void(const std::stop_token&)>;

  // Both throw std::system_error if no thread can be started.
  void stand_by(bool wanted) {
    const std::scoped_lock lock(mutex_);
    if (wanted) start();
    wanted_ = wanted;
    changed_.notify_one();
  }
  void submit(Job job) {
    const std::scoped_lock lock(mutex_);
    start();
    jobs_.push_back(std::move(job));
    changed_.notify_one();
  }

 private:
  void start() {
    if (running_) return;
    // The new thread joins the former one, which may still be destroying the program's thread_local objects.
    thread_ =
        start_thread("redlease-store", [this, former = std::move(thread_)](const std::stop_token& stop) { run(stop); });
    running_ = true;
  }

  void run(const std::stop_token& stop) noexcept {
    std::unique_lock lock(mutex_);
    while (changed_.wait(lock, stop, [this] { return !jobs_.empty() || !wanted_; }) && !jobs_.empty()) {
      const Job job = std::move(jobs_.front());
      jobs_.pop_front();
      lock.unlock();
      job(stop);
      lock.lock();
    }
    running_ = false;
  }

  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Job> jobs_;
  bool wanted_{false}, running_{false};
  std::jthread thread_;  // the last member: it uses the others
};

class CustomBackend final : public Backend {
 public:
  // The store is called on the caller's thread, and on the worker's for a task that has no caller.
  CustomBackend(Loop& loop, LeaseStore& store, std::shared_ptr<Worker> worker)
      : Backend(loop, store.server()), store_(store), worker_(std::move(worker)) {}

  Task<Acquisition> acquire(const AcquireRequest& request, Doubt& doubt, const Limits& limits) override {
    Acquisition outcome;
    const auto job = [&] { outcome = store_.acquire(request, limits); };
    co_await loop().on_caller(job);
    if (const auto* doubtful = std::get_if<Doubtful>(&outcome)) doubt = doubtful->doubt;
    co_return std::move(outcome);
  }

  Task<Renewal> renew(const RenewRequest& request, const Limits& limits) override {
    return call<Renewal>(request, limits, std::max(limits.deadline, request.late_until));
  }

  Task<Released> release(const ReleaseRequest& request, const Limits& limits) override {
    return call<Released>(request, limits, limits.deadline);
  }

  void stand_by(bool wanted) override { worker_->stand_by(wanted); }

 private:
  template <class Outcome>
  static Outcome unknown(const char* why) {
    return {.outcome = decltype(Outcome::outcome)::unknown, .error = {Errc::unknown_outcome, why}};
  }

  // The job has copies of the texts, since the task may end before it.
  template <class Outcome, class Call>
  std::shared_ptr<Future<Outcome>> submit(Call request, Deadline deadline) {
    auto future = std::make_shared<Future<Outcome>>();
    worker_->submit([&store = store_, wanted = std::weak_ptr(future), request, deadline, key = std::string(request.key),
                     token = std::string(request.token)](const std::stop_token& stop) mutable {
      const auto result = wanted.lock();
      if (!result || LeaseClock::now() >= deadline) return;
      request.key = key, request.token = token;
      result->fulfil([&] {
        try {
          return call_store(store, request, {deadline, stop});
        } catch (...) {
          return unknown<Outcome>("the store threw an exception, so it may have been done");
        }
      });
    });
    return future;
  }

  template <class Outcome, class Call>
  Task<Outcome> call(const Call& request, const Limits& limits, Deadline wait_until) {
    std::optional<Outcome> outcome;
    const Caller* const caller = co_await CurrentCaller();
    if (caller == nullptr) {
      const auto future = submit<Outcome>(request, limits.deadline);
      const Limits late{wait_until, {}};
      outcome = co_await future->get(loop(), late);
    } else {
      const auto job = [&] { outcome = call_store(store_, request, limits); };
      co_await loop().on_caller(job);
    }
    if (!outcome) co_return unknown<Outcome>("the store did not answer within the limit, and may yet");
    co_return *std::move(outcome);
  }

  LeaseStore& store_;
  const std::shared_ptr<Worker> worker_;
};

}  // namespace

Renewal call_store(LeaseStore& store, const RenewRequest& request, const Limits& limits) {
  return request.adopt ? store.adopt(request.key, request.token, request.ttl, limits)
                       : store.renew(request.key, request.token, request.ttl, limits);
}

Released call_store(LeaseStore& store, const ReleaseRequest& request, const Limits& limits) {
  if (request.kind == ReleaseKind::hand_over) return store.hand_over(request.key, request.token, limits);
  return request.min_hold ? store.release_after(request.key, request.token, *request.min_hold, limits)
                          : store.release(request.key, request.token, limits);
}

void set_up_custom_store(Engine& engine, LeaseStore& store) {
  const auto worker = std::make_shared<Worker>();
  engine.calls = std::make_unique<CustomBackend>(engine.call_loop, store, worker);
  engine.renewals = std::make_unique<CustomBackend>(engine.renewal_loop, store, worker);
}

}  // namespace redlease::inline v0::detail
