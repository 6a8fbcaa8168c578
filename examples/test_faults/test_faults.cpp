// Tests a job that works under a lease, with a network that fails and a server that hangs. Each time, the job must have
// stopped when another process gets the lease.
#include <atomic>
#include <chrono>
#include <functional>
#include <print>
#include <redlease/redlease.hpp>
#include <redlease/testing/fault_proxy.hpp>
#include <redlease/testing/redis_server.hpp>
#include <string>
#include <thread>

using namespace std::chrono_literals;

// This is the job under test. An order takes less than 1.5 s, so stop_before leaves it time to finish the current one.
static void import_orders(redlease::Client& redis, const std::function<void()>& import_one) {
  const auto lease = redis.acquire("orders", {.ttl = 4s, .wait = 10s, .stop_before = 1500ms});
  while (!lease.stop_token().stop_requested()) import_one();
}

// Starts the job, and calls `fail` to cause a fault while it works. Returns whether the job has stopped by the time
// that another process gets its lease.
static bool stops_in_time(const std::string& url, const std::string& url_of_others, const std::function<void()>& fail) {
  redlease::Client redis{url}, other_process{url_of_others};
  std::atomic<int> imported{0};
  std::atomic<bool> over{false};
  struct Over {};
  std::thread job{[&] {
    try {
      import_orders(redis, [&] {
        if (over) throw Over{};  // ends a job that ignores the loss of its lease
        std::this_thread::sleep_for(10ms);
        ++imported;
      });
    } catch (const Over&) {
    }
  }};
  while (imported == 0) std::this_thread::sleep_for(1ms);
  fail();
  const auto next = other_process.acquire("orders", {.wait = 10s});
  const int before = imported;
  std::this_thread::sleep_for(100ms);
  const bool stopped = imported == before;
  over = true;
  job.join();
  return stopped;
}

int main() {
  redlease::RedisServer server;  // starts a redis-server that only this test uses
  redlease::FaultProxy proxy{server.url()};

  const bool if_cut = stops_in_time(proxy.url(), server.url(), [&] {
    proxy.refuse();
    proxy.cut_all();
  });
  const bool if_hung = stops_in_time(server.url(), server.url(), [&] {
    server.pause();
    std::this_thread::sleep_for(4s);
    server.resume();
  });

  std::println("when its network fails, the job {}", if_cut ? "stops in time" : "GOES ON");
  std::println("when the server hangs, the job {}", if_hung ? "stops in time" : "GOES ON");
  return if_cut && if_hung ? 0 : 1;
}
