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
  lease.ensure_held();  // Throws LeaseLost if the guard knows that its lease has ended.

  // The lease can still end before the write arrives, so the write carries the fencing token.
  // value() throws std::system_error if a later holder has published a price, or if the write has failed otherwise.
  redlease::fenced_set(redis, "price:" + item, price, lease.fencing_token()).value();
  return true;
}
