// Publishes the current price of an item. Several machines may try that at the same time, and an old price must never
// overwrite a newer one.
#pragma once
#include <chrono>
#include <functional>
#include <redlease/redlease.hpp>
#include <string>

// Returns false if another process is publishing this item's price. Throws if the server cannot be asked, or if this
// process has lost its lease.
inline bool publish_price(const redlease::Client& redis, const std::string& item,
                          const std::function<std::string()>& compute_price) {
  using namespace std::chrono_literals;

  const redlease::AcquireResult result = redis.try_acquire("lock:price:" + item, {.ttl = 30s, .max_hold = 5min});
  if (result.outcome() == redlease::AcquireOutcome::busy) return false;
  const redlease::LeaseGuard& lease = *result;  // Throws AcquireError if the acquire has failed for another reason.

  const std::string price = compute_price();

  // The server runs the command only if the lease is still ours. Otherwise value() throws std::system_error.
  redis.write(lease, {{"SET", "price:" + item, price}}).value();
  return true;
}
