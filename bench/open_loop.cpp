#include "open_loop.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <redlease/async.hpp>

#include "event_loop.hpp"

namespace bench {

class OpenLoop::Callers {
 public:
  virtual ~Callers() = default;
  // Starts an acquire, which is followed by its release. Waits for neither.
  virtual void start_cycle(LeaseKey) = 0;
};

namespace {

// A thread pool that grows whenever all its threads are blocked. With a fixed size it would be a closed loop.
class BlockingCallers final : public OpenLoop::Callers {
 public:
  BlockingCallers(Client& client, Outcomes& outcomes) : client_(client), outcomes_(outcomes) {}
  ~BlockingCallers() override {
    std::unique_lock lock(mutex_);
    closed_ = true;
    lock.unlock();
    arrived_.notify_all();
  }

  void start_cycle(LeaseKey key) override {
    std::unique_lock lock(mutex_);
    const bool all_blocked = queue_.size() >= idle_threads_;
    if (all_blocked && threads_.size() == max_threads) return;  // the arrival does not count as offered
    queue_.push_back(std::move(key));
    lock.unlock();
    if (all_blocked) {
      threads_.emplace_back([this] { serve(); });
    } else {
      arrived_.notify_one();
    }
  }

 private:
  static constexpr std::size_t max_threads = 16'000;

  void serve() {
    while (const auto key = next_arrival()) {
      ++outcomes_.offered;
      auto result = client_.try_acquire<redlease::Lease>(*key);
      outcomes_.add(result.outcome());
      if (auto lease = std::move(result).lease()) outcomes_.add(lease->release());
    }
  }

  std::optional<LeaseKey> next_arrival() {
    std::unique_lock lock(mutex_);
    ++idle_threads_;
    arrived_.wait(lock, [this] { return closed_ || !queue_.empty(); });
    --idle_threads_;
    if (closed_) return std::nullopt;
    LeaseKey key = std::move(queue_.front());
    queue_.pop_front();
    return key;
  }

  Client& client_;
  Outcomes& outcomes_;
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::deque<LeaseKey> queue_;
  std::size_t idle_threads_{0};
  bool closed_{false};
  std::vector<std::jthread> threads_;
};

class AsyncCallers final : public OpenLoop::Callers {
 public:
  AsyncCallers(Client& client, Outcomes& outcomes) : outcomes_(outcomes), leases_(client, loop_.post()) {}

  void start_cycle(LeaseKey key) override {
    ++outcomes_.offered;
    leases_.try_acquire(key, {}, [this](redlease::AsyncResult result) {
      outcomes_.add(result.outcome());
      if (auto guard = std::move(result).lease()) {
        leases_.release(*std::move(guard), [this](redlease::ReleaseOutcome outcome) { outcomes_.add(outcome); });
      }
    });
  }

 private:
  Outcomes& outcomes_;
  EventLoop loop_;
  redlease::AsyncClient leases_;
  std::jthread thread_{[this](const std::stop_token& stop) { loop_.run_until(stop); }};
};

std::unique_ptr<OpenLoop::Callers> make_callers(Api api, Client& client, Outcomes& outcomes) {
  if (api == Api::blocking) return std::make_unique<BlockingCallers>(client, outcomes);
  return std::make_unique<AsyncCallers>(client, outcomes);
}

}  // namespace

void Outcomes::add(redlease::AcquireOutcome outcome) {
  if (outcome == redlease::AcquireOutcome::acquired) ++acquired;
  if (outcome == redlease::AcquireOutcome::unavailable) ++unavailable;
  if (outcome == redlease::AcquireOutcome::unknown) ++unknown;
}

void Outcomes::add(redlease::ReleaseOutcome outcome) {
  if (outcome != redlease::ReleaseOutcome::released) ++failed_releases;
}

OpenLoop::OpenLoop(Client& client, Api api, double arrivals_per_second)
    : rate_(arrivals_per_second),
      callers_(make_callers(api, client, outcomes_)),
      generator_([this](const std::stop_token& stop) { generate_arrivals(stop); }) {}

OpenLoop::~OpenLoop() = default;

// The schedule is absolute, so this thread catches up after a delay instead of lowering the rate.
void OpenLoop::generate_arrivals(const std::stop_token& stop) {
  auto next = std::chrono::steady_clock::now();
  for (std::size_t i = 0; !stop.stop_requested(); ++i) {
    callers_->start_cycle(fmt::format("arrival:{:06}", i));
    next += std::chrono::round<std::chrono::nanoseconds>(1s / rate_.load());
    std::this_thread::sleep_until(next);
  }
}

}  // namespace bench
