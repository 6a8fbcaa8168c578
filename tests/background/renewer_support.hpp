#pragma once
// What the tests of keeping leases stand on.
#include <atomic>
#include <ctime>
#include <fstream>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "lease/lease_support.hpp"
#include "support/temp_dir.hpp"

namespace redlease::testing_support {

// When a token was stopped.
class StopTime {
 public:
  explicit StopTime(const std::stop_token& token) : callback_(token, [this] { at_ = LeaseClock::now(); }) {}
  bool stopped() const { return at() != Deadline::max(); }
  Deadline at() const { return at_.load(); }  // max: it was not

 private:
  std::atomic<Deadline> at_{Deadline::max()};
  std::stop_callback<std::function<void()>> callback_;
};

// What an on_lost was told.
struct LossRecorder {
  std::atomic<int> times{0};
  std::atomic<LossCause> cause{};
  std::atomic<Deadline> at{Deadline::max()};

  std::function<void(LossCause)> recorder() {
    return [this](LossCause why) {
      at = LeaseClock::now();
      cause = why;
      ++times;
    };
  }
};

// Counts what the keeping of leases tells.
struct RenewerEvents : Observer {
  std::atomic<int> renewals{0}, failed_renewals{0}, losses{0}, withdrawn{0}, given_up{0}, connections{0};

  void on_event(const Event& event) noexcept override {
    renewals += event.kind == Event::Kind::renewed;
    failed_renewals += event.kind == Event::Kind::renew_failed;
    losses += event.kind == Event::Kind::lost;
    withdrawn += event.kind == Event::Kind::withdrawn;
    given_up += event.kind == Event::Kind::withdraw_failed;
    connections += event.kind == Event::Kind::connected;
  }
};

inline std::string in_ms(LeaseClock::duration d) {
  return std::to_string(std::chrono::duration<double, std::milli>(d).count()) + " ms";
}

// Nothing if `at` is not before `due` and not much later.
inline std::string fault_of(std::string_view what, Deadline at, Deadline due, Millis slack = Millis(50)) {
  if (at == Deadline::max()) return std::string(what) + " never came";
  if (at < due) return std::string(what) + " came too early, by " + in_ms(due - at);
  if (at > due + slack) return std::string(what) + " came too late, by " + in_ms(at - due);
  return {};
}

inline void pause_for(LeaseClock::duration d) { std::this_thread::sleep_for(d); }

// std::clock() would bypass the simulated kernel.
inline std::chrono::nanoseconds process_cpu_time() {
  timespec time{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// Of this process, so only for tests in real time. A sanitizer's own comes with the first.
inline std::ptrdiff_t threads() {
  std::thread([] {}).join();
  return entries("/proc/self/task");
}
inline std::ptrdiff_t open_files() { return entries("/proc/self/fd"); }

// Options for a lease that is kept, or just watched.
inline LeaseOptions with_ttl(Millis ttl) { return {.ttl = ttl}; }
inline LeaseOptions watched(Millis ttl) { return {.ttl = ttl, .renew = false}; }

// A guard to begin with, however many tries a loaded machine needs for that.
inline LeaseGuard guarded(const Client& client, const LeaseKey& key, const LeaseOptions& options) {
  for (int i = 0;; ++i) {
    try {
      return {client, key, options};
    } catch (const AcquireError&) {
      if (i == 40) throw;
    }
    pause_for(50ms);
  }
}

inline Faults black_hole() {
  Faults faults;
  faults.up.withhold = faults.down.withhold = true;
  return faults;
}

// Whoever comes next, waiting in the background from now on.
class Contender {
 public:
  Contender(const std::string& url, const std::string& key, Millis ttl = Millis(30'000))
      : client_(url), thread_([this, key, ttl] {
          auto result = client_.try_acquire<Lease>(key, {.ttl = ttl, .wait = Millis(30'000)}, stop_.get_token());
          const Deadline now = LeaseClock::now();
          lease_ = std::move(result).lease();
          if (lease_) at_ = now;
        }) {}
  Contender(const Contender&) = delete;
  Contender& operator=(const Contender&) = delete;
  ~Contender() { stop_.request_stop(); }

  bool has_it() const { return at() != Deadline::max(); }
  Deadline at() const { return at_.load(); }
  // Of the lease, once has_it().
  std::string token() const { return lease_->token().str(); }

 private:
  Client client_;
  std::stop_source stop_;
  std::optional<Lease> lease_;
  std::atomic<Deadline> at_{Deadline::max()};
  std::jthread thread_;
};

// A server of its own, for tests that do things to it.
class OnItsOwnServer : public ::testing::Test {
 protected:
  RedisServer server;
  RawClient truth{server.unix_url()};
  std::shared_ptr<RenewerEvents> events{std::make_shared<RenewerEvents>()};
  const std::string key{"key"};
};

class KeptLease : public OnItsOwnServer {
 protected:
  void expect_renewed_for(const LeaseGuard& guard, Millis ttl, LeaseClock::duration time) {
    for (const Stopwatch watch; watch.elapsed() < time; pause_for(20ms)) {
      ASSERT_TRUE(guard.held());
      ASSERT_GT(truth.pttl(key), 0);
      ASSERT_LE(truth.pttl(key), ttl.count());
    }
    EXPECT_FALSE(guard.stop_token().stop_requested());
  }
};

}  // namespace redlease::testing_support
