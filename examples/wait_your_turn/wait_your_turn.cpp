// Shows the three ways in which a wait for a lease ends: its time runs out, a stop is requested, or it gets the lease.
#include <chrono>
#include <print>
#include <redlease/redlease.hpp>
#include <thread>

#include "example.hpp"

using namespace std::chrono_literals;

int main() {
  redlease::Client redis{server_url()};

  auto first = redis.acquire("example:lock:stock:42", {.ttl = 30s, .wait = 5s});
  std::println("first: has the lease");

  try {
    const auto hasty = redis.acquire("example:lock:stock:42", {.ttl = 30s, .wait = 100ms});
    expect(false, "a lease that is held is not granted again");
  } catch (const redlease::AcquireError& error) {
    // The error's code is Errc::busy, unless the server did not reply in time.
    std::println("hasty: gives up: {}", error.what());
  }

  std::stop_source shutdown;
  shutdown.request_stop();
  try {
    const auto stopped = redis.acquire("example:lock:stock:42", {.ttl = 30s, .wait = 1h}, shutdown.get_token());
    expect(false, "a wait ends when a stop is requested");
  } catch (const redlease::AcquireError& error) {
    expect(error.code() == redlease::Errc::cancelled, "and says so");
    std::println("stopped: does not wait for an hour when the service shuts down");
  }

  std::jthread second([&redis] {
    const auto lease = redis.acquire("example:lock:stock:42", {.ttl = 30s, .wait = 20s});
    lease.ensure_held();
    std::println("second: has the lease, after waiting for it");
  });
  std::this_thread::sleep_for(200ms);
  std::println("first: releases it");
  expect(first.release() == redlease::ReleaseOutcome::released, "the first releases it");
  second.join();
}
