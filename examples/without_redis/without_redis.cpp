// Refreshes a cache on request. The lease only reduces the load on the data's source: one process asks the source,
// while the others keep their cached data. So if Redis is unreachable, the cache is refreshed without a lease. Redis is
// then tried again every two seconds, which delays one request by up to 100 ms.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

namespace {

class Cache {
 public:
  explicit Cache(redlease::Client& redis) : redis_(redis) {}

  void refresh() {
    if (redlease::LeaseClock::now() < ask_redis_from_) return ask_source("without a lease");
    redis_.try_acquire("refresh:rates", {.ttl = 10s, .op_timeout = 100ms})
        .match([](redlease::LeaseGuard) { ask_source("with the lease"); },  // The guard then releases the lease.
               [](redlease::Busy) { std::println("kept, since another process refreshes it"); },
               // The server may have granted the lease. While the Client exists, it tries to withdraw it.
               [this](redlease::Unknown unknown) { go_without(unknown.error); },
               [this](redlease::Unavailable unavailable) { go_without(unavailable.error); });
  }

 private:
  void go_without(const redlease::Error& why) {
    std::println(stderr, "{}", why);
    ask_redis_from_ = redlease::deadline_in(2s);  // until then, no request asks Redis
    ask_source("without a lease");
  }

  static void ask_source(const char* how) { std::println("refreshed {}", how); }

  redlease::Client& redis_;
  redlease::Deadline ask_redis_from_{};
};

}  // namespace

int main() try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  Cache cache{redis};
  for (std::string request; std::getline(std::cin, request);) cache.refresh();  // each line is a request
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // The URL is invalid.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
