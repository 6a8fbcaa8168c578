// A worker on libuv that polls feeds. Each feed is polled by the one replica that holds its lease, while the others
// wait for that lease. On SIGTERM, the worker stops waiting and releases its leases. Usage: libuv_worker FEED...
#include <uv.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <functional>
#include <mutex>
#include <optional>
#include <print>
#include <redlease/async.hpp>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

using namespace std::chrono_literals;

namespace {

void check(int status) {
  if (status < 0) throw std::runtime_error(uv_strerror(status));
}

// Lets any thread post a function that the loop's thread will run. It needs a queue, because libuv may merge several
// calls of uv_async_send into one callback.
class Mailbox {
 public:
  explicit Mailbox(uv_loop_t* loop) {
    check(uv_async_init(loop, &wakeup_, [](uv_async_t* handle) { static_cast<Mailbox*>(handle->data)->drain(); }));
    wakeup_.data = this;
  }

  void post(std::function<void()> function) {
    const std::scoped_lock lock{mutex_};
    queue_.push_back(std::move(function));
    uv_async_send(&wakeup_);
  }

 private:
  void drain() noexcept {
    std::unique_lock lock{mutex_};
    const auto functions = std::exchange(queue_, {});
    lock.unlock();  // The functions may call post(), which takes this lock.
    for (const auto& function : functions) function();
  }

  uv_async_t wakeup_{};
  std::mutex mutex_;
  std::vector<std::function<void()>> queue_;
};

void poll_feed(const std::string& name, const redlease::LeaseGuard& lease) try {
  // One short step of your work goes here. Pass the fence to whatever it writes to.
  std::println("polls {}, fence {}", name, lease.fencing_token());
} catch (const std::exception& error) {  // No exception may reach libuv, which is written in C.
  std::println(stderr, "cannot poll {}: {}", name, error.what());
}

// Acquires the feeds' leases, and polls the feeds that it holds. Only the loop's thread uses it, so it needs no lock.
class Worker {
 public:
  Worker(redlease::Client& redis, Mailbox& mailbox, const std::vector<std::string>& names)
      : leases_{redis, [&mailbox](std::function<void()> function) { mailbox.post(std::move(function)); }} {
    for (const std::string& name : names) feeds_.push_back({.name = name});
    // Start the first acquires here, so that an invalid name throws to main() and not inside a callback of libuv.
    for (Feed& feed : feeds_) acquire(feed);
  }

  void tick() {
    if (shutdown_.stop_requested()) return;
    for (Feed& feed : feeds_) {
      if (feed.lease && feed.lease->held()) {
        poll_feed(feed.name, *feed.lease);
      } else if (feed.lease) {
        std::println("lost {}", feed.name);
        feed.lease.reset();
      } else if (!feed.pending) {
        acquire(feed);
      }
    }
  }

  void shut_down() {
    shutdown_.request_stop();
    for (Feed& feed : feeds_) release(feed);
  }

  bool finished() const { return shutdown_.stop_requested() && std::ranges::none_of(feeds_, &Feed::pending); }

 private:
  struct Feed {
    std::string name;
    std::optional<redlease::AsyncGuard> lease{};
    bool pending{false};  // true while an acquire or a release of this feed is in progress
  };

  void acquire(Feed& feed) {
    const auto on_result = [this, &feed](redlease::AsyncResult result) {
      feed.pending = false;
      // If the lease was granted just as the shutdown began, destroying the result releases it.
      if (shutdown_.stop_requested()) return;
      if (result.outcome() != redlease::AcquireOutcome::acquired) std::println(stderr, "{}", result.error());
      feed.lease = std::move(result).lease();
    };
    leases_.try_acquire("feed:" + feed.name, {.ttl = 10s, .wait = redlease::forever}, shutdown_.get_token(), on_result);
    feed.pending = true;
  }

  void release(Feed& feed) {
    if (!feed.lease) return;
    leases_.release(*std::exchange(feed.lease, std::nullopt), [&feed](redlease::ReleaseOutcome outcome) {
      feed.pending = false;
      const bool released = outcome == redlease::ReleaseOutcome::released;
      std::println("{} {}", released ? "released" : "could not release", feed.name);
    });
    feed.pending = true;
  }

  redlease::AsyncClient leases_;
  std::stop_source shutdown_;
  std::vector<Feed> feeds_;
};

// No exception may reach libuv, not even one from std::println, which throws if it cannot write.
void on_timer(uv_timer_t* timer) noexcept { static_cast<Worker*>(timer->loop->data)->tick(); }
void on_signal(uv_signal_t* signal, int) noexcept { static_cast<Worker*>(signal->loop->data)->shut_down(); }
void close_handle(uv_handle_t* handle, void*) { uv_close(handle, nullptr); }

}  // namespace

int main(int argc, char** argv) try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  // Declare the Client first, so that it is destroyed last. Its destructor waits for releases that are still queued.
  redlease::Client redis{url};
  uv_loop_t loop{};
  check(uv_loop_init(&loop));
  Mailbox mailbox{&loop};

  uv_timer_t timer{};
  check(uv_timer_init(&loop, &timer));
  check(uv_timer_start(&timer, on_timer, 0, 250));
  uv_signal_t sigterm{};
  check(uv_signal_init(&loop, &sigterm));
  check(uv_signal_start(&sigterm, on_signal, SIGTERM));
  {
    Worker worker{redis, mailbox, {argv + 1, argv + argc}};
    loop.data = &worker;
    while (!worker.finished()) uv_run(&loop, UV_RUN_ONCE);
  }
  // The AsyncClient is gone, so nothing is posted any more. Only now may the mailbox's handle close.
  uv_walk(&loop, close_handle, nullptr);
  uv_run(&loop, UV_RUN_DEFAULT);
  check(uv_loop_close(&loop));
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // The URL or the name of a feed is invalid.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
