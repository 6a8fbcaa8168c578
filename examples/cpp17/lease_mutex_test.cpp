// Checks the LeaseMutex of docs/cookbook/cpp17.md, above all what it does when its lease is lost.
#include "lease_mutex.hpp"

#include <chrono>
#include <future>
#include <mutex>
#include <redlease/redlease.hpp>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "example.hpp"

using namespace std::chrono_literals;

namespace {

bool throws(const auto& function) {
  try {
    function();
  } catch (const std::system_error&) {
    return true;
  }
  return false;
}

// Damages the key of a mutex. A write may not touch the key of its own lease, so it needs another one.
void tamper(const redlease::Client& redis, const redlease::Commands& commands) {
  redis.write(redis.acquire("lock:test", {.wait = 1min}), commands).value();
}

bool another_thread_can_lock(LeaseMutex& mutex) {
  return std::async(std::launch::async, [&] { return std::unique_lock(mutex, 0ms).owns_lock(); }).get();
}

// std::scoped_lock and std::lock need this member for two mutexes.
template <class Mutex>
concept HasTryLock = requires(Mutex mutex) { mutex.try_lock(); };
static_assert(HasTryLock<std::mutex&> && !HasTryLock<LeaseMutex&>);

template <class Duration>
void check_longest_wait(const redlease::Client& redis) {
  redlease::LeaseGuard holder = redis.acquire("lock:long");
  LeaseMutex mutex{"lock:long"};
  expect(!mutex.try_lock_for(Duration::min()), "the most negative wait is one try");
  auto waiter = std::async(std::launch::async, [&] { return std::unique_lock(mutex, Duration::max()).owns_lock(); });
  while (redis.inspect("lock:long").value().waiters == 0 && waiter.wait_for(10ms) == std::future_status::timeout) {
  }
  holder.release();
  expect(waiter.get(), "the longest wait does not overflow");
}

// Each thread stands for a process, and has mutexes of its own.
void check_transfers(const redlease::Client& redis) {
  const auto transfer = [](const std::string& from, const std::string& to) {
    for (int i = 0; i < 50; ++i) {
      LeaseMutex accounts{{"lock:" + from, "lock:" + to}};
      const std::scoped_lock lock{accounts};
      const int count = std::stoi(accounts.read({{"GET", "transfers"}})[0].value_or("0"));
      accounts.write({{"SET", "transfers", std::to_string(count + 1)}});
    }
  };
  std::vector<std::jthread> threads;
  for (int i = 0; i < 2; ++i) {
    threads.emplace_back(transfer, "a", "b");
    threads.emplace_back(transfer, "b", "a");
    threads.emplace_back(transfer, "a", "a");
  }
  threads.clear();
  expect(redis.read({{"GET", "transfers"}}).value()[0] == 300,
         "transfers in both directions neither deadlock nor overlap");
}

}  // namespace

int main() {
  const redlease::Client redis{server_url()};
  LeaseMutex mutex{"lock:x", 6s};
  LeaseMutex rival{"lock:x"};

  std::unique_lock lock{mutex};
  const auto first_fence = mutex.fencing_token("lock:x");
  expect(!rival.try_lock_for(0ms) && !rival.try_lock_for(20ms), "a held lease is busy");
  mutex.write({{"SET", "x", "in time"}});

  tamper(redis, {{"DEL", "lock:x"}});
  expect(!another_thread_can_lock(mutex), "threads still exclude each other after a loss");
  std::unique_lock rival_lock{rival, 0ms};
  expect(rival_lock && rival.fencing_token("lock:x") > first_fence, "the next holder has a higher fence");
  expect(throws([&] { mutex.write({{"SET", "x", "late"}}); }), "a late write is refused");
  expect(rival.read({{"GET", "x"}})[0] == "in time", "only the holder's write is stored");
  while (!throws([&] { mutex.ensure_held(); })) std::this_thread::sleep_for(10ms);
  lock.unlock();
  expect(!another_thread_can_lock(mutex), "unlocking after a loss leaves the next holder's lease alone");

  auto waiter = std::async(std::launch::async, [&] { return std::unique_lock(mutex, 1min).owns_lock(); });
  while (redis.inspect("lock:x").value().waiters == 0) std::this_thread::sleep_for(10ms);
  rival_lock.unlock();
  expect(waiter.get(), "a waiter gets the lease");

  tamper(redis, {{"RPUSH", "lock:x", "not a lease"}});
  expect(throws([&] { mutex.lock(); }) && throws([&] { mutex.try_lock_for(0ms); }),
         "a failure is not reported as busy");
  tamper(redis, {{"DEL", "lock:x"}});
  expect(another_thread_can_lock(mutex), "a failure leaves the mutex unlocked");

  check_longest_wait<std::chrono::milliseconds>(redis);
  check_longest_wait<std::chrono::hours>(redis);
  check_transfers(redis);
}
