// Many threads, in any number of processes, need a value that is missing from the cache. One of them computes it, and
// the others wait for it. A writer that has changed the database invalidates the value.
#include <chrono>
#include <cstdlib>
#include <functional>
#include <future>
#include <iostream>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <vector>

#include "data_connection.hpp"

using namespace std::chrono_literals;

namespace {

// The braces put the lease into the value's slot of a cluster, unless the key has a hash tag already. A name may have
// only 512 bytes. It does no harm if two long keys share a lease, except that their fills wait for each other.
std::string lease_name(const std::string& key) {
  const std::string start = key.substr(0, 500);
  return start.find('{') != std::string::npos ? "lock:" + start : "lock:{" + start + "}";
}

// Call this after you have changed the database. A fill in progress may have read the old value, so its lease is broken
// first. That fill then either is refused, or has stored its value already, which DEL removes.
void invalidate(const redlease::Client& redis, DataConnection& cache, const std::string& key) {
  (void)redis.break_lease(lease_name(key)).value();  // throws if the break has failed
  cache.send({"DEL", key});
}

std::string get_or_fill(const redlease::Client& redis, DataConnection& cache, const std::string& key,
                        const std::function<std::string()>& compute) {
  if (const auto cached = cache.send({"GET", key})) return *cached;

  const auto fill = [&](const redlease::LeaseGuard& lease) {
    if (const auto cached = cache.send({"GET", key})) return *cached;  // The last holder may have stored it.
    std::string value = compute();
    try {
      cache.send(redlease::if_held(lease, {{"SET", key, value, "EX", "300"}}));
    } catch (const redlease::LeaseLost&) {
      // Our own caller can use the value, but it may be too old for the cache.
    }
    return value;
  };

  // 1. Try to become the filler. If the acquire has failed for another reason than a busy lease, *result throws.
  const std::string name = lease_name(key);
  if (const auto result = redis.try_acquire(name, {.ttl = 5s, .max_hold = 30s}); !result.busy()) return fill(*result);

  // 2. Wait as a reader, because the filler's release wakes all readers together.
  if (auto reader = redis.try_acquire(redlease::shared_lease(name), {.ttl = 5s, .wait = 1min})) reader->release();
  if (const auto cached = cache.send({"GET", key})) return *cached;

  // 3. The fill has failed or was invalidated, so wait for the lease itself. Going back to step 1 would spin for as
  // long as any reader keeps the lease busy. If no fill succeeds in time, do without the cache.
  const auto result = redis.try_acquire(name, {.ttl = 5s, .wait = 1min, .max_hold = 30s});
  return result.busy() ? compute() : fill(*result);
}

// Your slow query goes here.
std::string ask_for_forecast() {
  std::cout << "What is the forecast?" << std::endl;
  std::string forecast;
  std::getline(std::cin, forecast);
  if (forecast.empty()) throw std::runtime_error("the input has no forecast");
  return forecast;
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("usage: cache_fill KEY THREADS, or cache_fill KEY invalidate");
  const std::string key = argv[1], action = argv[2];
  const char* from_environment = std::getenv("REDLEASE_URL");
  const std::string url = from_environment != nullptr ? from_environment : "redis://127.0.0.1:6379";
  const redlease::Client redis{url};
  if (action == "invalidate") {
    DataConnection cache{url};
    invalidate(redis, cache, key);
    return EXIT_SUCCESS;
  }
  const auto serve = [&] {
    DataConnection cache{url};  // Threads cannot share a hiredis connection.
    return get_or_fill(redis, cache, key, ask_for_forecast);
  };
  std::vector<std::future<std::string>> requests(std::stoul(action));
  for (auto& request : requests) request = std::async(std::launch::async, serve);
  for (auto& request : requests) std::cout << request.get() << '\n';
} catch (const std::exception& error) {  // The query, a Redis command or an acquire has failed.
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
