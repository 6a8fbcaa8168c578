// Shows how to protect data that is stored in Redis itself. fenced_set checks the fencing token and writes the value in
// one step on the server, so it refuses a holder whose lease has passed to a later writer.
#include <chrono>
#include <print>
#include <redlease/redlease.hpp>

#include "example.hpp"

using namespace std::chrono_literals;
using redlease::FencingToken;

int main() {
  redlease::Client redis{server_url()};
  const auto write = [&redis](const char* value, FencingToken fence) {
    return redlease::fenced_set(redis, "example:config", value, fence);
  };

  // This guard is not renewed, so it loses its lease after a second, as that of a paused process would.
  auto slow = redis.acquire("example:config-writer", {.ttl = 1s, .wait = 5s, .renew = false});
  const FencingToken old_fence = slow.fencing_token();
  expect(write("one", old_fence).has_value(), "the holder writes");
  expect(write("two", old_fence).has_value(), "and writes again: an equal fence is accepted");

  auto quick = redis.acquire("example:config-writer", {.wait = 30s});
  const FencingToken new_fence = quick.fencing_token();
  expect(write("three", new_fence).has_value(), "the next holder writes");

  const redlease::Error refusal = write("four", old_fence).error();
  expect(refusal.code == redlease::Errc::lost, "the stale writer is refused");
  expect(refusal.highest_fence == new_fence, "and learns why");
  std::println("fence {} is refused, {} has been seen", old_fence, new_fence);

  // After the server has lost its data, a resource may have seen a higher fence than the server would issue next.
  // Passing that fence as fence_floor makes the server issue a higher one.
  expect(quick.release() == redlease::ReleaseOutcome::released, "it is released");
  const auto next = redis.acquire("example:config-writer", {.wait = 5s, .fence_floor = refusal.highest_fence});
  expect(next.fencing_token() > refusal.highest_fence, "the next fence is above the floor");
}
