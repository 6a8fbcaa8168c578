#include <chrono>
#include <cstdio>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) throw std::invalid_argument("usage: report URL");
  redlease::Client redis{argv[1]};
  // Waits for the lease, at most 5 s. Renews it in the background, and releases it at the end of the block.
  const auto lease = redis.acquire("lock:report:monthly", {.ttl = 30s, .wait = 5s});
  for (int page = 1; page <= 3; ++page) {
    lease.ensure_held();  // throws if the lease was lost
    std::println("page {} with fence {}", page, lease.fencing_token());
  }
} catch (const std::exception& error) {  // The server is unreachable, or the lease stayed busy or was lost.
  std::println(stderr, "{}", error.what());
  return 1;
}
