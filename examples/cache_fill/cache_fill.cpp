// Many threads, in any number of processes, need a value that is missing from the cache. One of them computes it, and
// the others wait for it. A writer that has changed the database invalidates the value.
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <iostream>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <vector>

using namespace std::chrono_literals;

namespace {

// The Redis keys for one value. A digest of the value's name is their hash tag, which puts them into one slot of a
// cluster, however long that name is and whatever it contains. std::hash would not do, since it may differ between
// builds.
struct Keys {
  explicit Keys(const std::string& name) {
    std::uint64_t digest = 0xcbf29ce484222325;  // FNV-1a
    for (const char c : name) digest = (digest ^ static_cast<unsigned char>(c)) * 0x100000001b3;
    lease = "lock:{" + std::to_string(digest) + "}";
    value = "cache:{" + std::to_string(digest) + "}:" + name;
  }
  std::string lease, value;
};

// Call this after you have changed the database. A fill in progress may have read the old value, so its lease is broken
// first. That fill then either is refused, or has stored its value already, which DEL removes.
void invalidate(const redlease::Client& redis, const Keys& keys) {
  redis.break_lease(keys.lease).value();  // throws if the break has failed
  // If there is no value, there is no need to wait for the next filler's slow query.
  while (redis.read({{"EXISTS", keys.value}}).value()[0] == 1) {
    const auto removed = redis.write(redis.acquire(keys.lease, {.ttl = 5s, .wait = 1min}), {{"DEL", keys.value}});
    if (removed.error().code == redlease::Errc::lost) continue;  // Another invalidation has broken our lease.
    removed.value();                                             // throws if the write has failed
    return;
  }
}

std::string get_or_fill(const redlease::Client& redis, const Keys& keys, const std::function<std::string()>& compute) {
  const auto look_up = [&] { return redis.read({{"GET", keys.value}}).value().at(0); };
  if (const auto cached = look_up(); !cached.is_nil()) return cached.text();

  const auto fill = [&](const redlease::LeaseGuard& lease) {
    // The last holder may have stored the value. If this read fails, as after an invalidation, compute it anyway.
    const auto cached = redis.read(lease, {{"GET", keys.value}});
    if (cached.has_value() && !cached.value()[0].is_nil()) return cached.value()[0].text();
    std::string value = compute();
    // After a loss, our own caller can use the value, but it may be too old for the cache.
    const auto stored = redis.write(lease, {{"SET", keys.value, value, "EX", 300}});
    if (!stored.has_value() && stored.error().code != redlease::Errc::lost) std::println(stderr, "{}", stored.error());
    return value;
  };

  // 1. Try to become the filler. If the acquire has failed for another reason than a busy lease, *result throws.
  if (const auto result = redis.try_acquire(keys.lease, {.ttl = 5s, .max_hold = 30s}); !result.busy())
    return fill(*result);

  // 2. Wait as a reader, because the filler's release wakes all readers together.
  if (auto reader = redis.try_acquire(redlease::shared_lease(keys.lease), {.ttl = 5s, .wait = 1min})) reader->release();
  if (const auto cached = look_up(); !cached.is_nil()) return cached.text();

  // 3. The fill has failed or was invalidated, so wait for the lease itself. Going back to step 1 would spin for as
  // long as any reader keeps the lease busy. If no fill succeeds in time, do without the cache.
  const auto result = redis.try_acquire(keys.lease, {.ttl = 5s, .wait = 1min, .max_hold = 30s});
  return result.busy() ? compute() : fill(*result);
}

// Your slow query goes here.
std::string ask_for_forecast() {
  std::println("What is the forecast?");
  std::fflush(stdout);
  std::string forecast;
  std::getline(std::cin, forecast);
  if (forecast.empty()) throw std::runtime_error("the input has no forecast");
  return forecast;
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("usage: cache_fill NAME THREADS, or cache_fill NAME invalidate");
  const Keys keys{argv[1]};
  const std::string action = argv[2];
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  const redlease::Client redis{url};
  if (action == "invalidate") {
    invalidate(redis, keys);
    return EXIT_SUCCESS;
  }
  const auto serve = [&] { return get_or_fill(redis, keys, ask_for_forecast); };
  std::vector<std::future<std::string>> requests(std::stoul(action));
  for (auto& request : requests) request = std::async(std::launch::async, serve);
  for (auto& request : requests) std::println("{}", request.get());
} catch (const std::exception& error) {  // The query, a Redis command or an acquire has failed.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
