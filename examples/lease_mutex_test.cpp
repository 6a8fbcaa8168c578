// Checks the LeaseMutex of docs/cookbook/cpp17.md, above all what it does when its lease is lost.
#include "lease_mutex.hpp"

#include <chrono>
#include <future>
#include <mutex>
#include <redlease/redlease.hpp>
#include <system_error>
#include <thread>

#include "data_connection.hpp"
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

bool another_thread_can_lock(LeaseMutex& mutex) {
  return std::async(std::launch::async, [&] { return std::unique_lock(mutex, std::try_to_lock).owns_lock(); }).get();
}

}  // namespace

int main() {
  const redlease::Client redis{server_url()};
  DataConnection data{server_url()};
  LeaseMutex mutex{"lock:x", 6s};
  LeaseMutex rival{"lock:x"};

  std::unique_lock lock{mutex};
  const auto first_fence = mutex.fencing_token();
  expect(!rival.try_lock() && !rival.try_lock_for(20ms), "a held lease is busy");
  data.send(mutex.if_held({{"SET", "x", "in time"}}));

  data.send({"DEL", "lock:x"});
  expect(!another_thread_can_lock(mutex), "threads still exclude each other after a loss");
  std::unique_lock rival_lock{rival, std::try_to_lock};
  expect(rival_lock && rival.fencing_token() > first_fence, "the next holder has a higher fence");
  expect(throws([&] { data.send(mutex.if_held({{"SET", "x", "late"}})); }), "a late write is refused");
  expect(data.send({"GET", "x"}) == "in time", "only the holder's write is stored");
  while (!throws([&] { mutex.ensure_held(); })) std::this_thread::sleep_for(10ms);
  lock.unlock();
  expect(!another_thread_can_lock(mutex), "unlocking after a loss leaves the next holder's lease alone");

  auto waiter = std::async(std::launch::async, [&] { return std::unique_lock(mutex, 1min).owns_lock(); });
  while (redis.inspect("lock:x").value().waiters == 0) std::this_thread::sleep_for(10ms);
  rival_lock.unlock();
  expect(waiter.get(), "a waiter gets the lease");

  data.send({"RPUSH", "lock:x", "not a lease"});
  expect(throws([&] { mutex.lock(); }) && throws([&] { mutex.try_lock(); }), "a failure is not reported as busy");
  data.send({"DEL", "lock:x"});
  expect(another_thread_can_lock(mutex), "a failure leaves the mutex unlocked");
}
