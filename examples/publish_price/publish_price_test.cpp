// Unit tests of publish_price(). They keep their leases in memory, so they need no server.
#include "publish_price.hpp"

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <redlease/redlease.hpp>
#include <redlease/testing/manual_clock.hpp>
#include <stdexcept>

using namespace std::chrono_literals;

static void expect(bool condition, const char* expectation) {
  if (!condition) throw std::logic_error(expectation);
}

static void skips_a_busy_item() {
  const redlease::Client redis{"memory:"};
  const auto other_holder = redis.acquire("lock:price:tea");
  expect(!publish_price(redis, "tea", [] { return "3.50"; }), "a busy item is skipped");
}

static void writes_nothing_after_a_long_pause() {
  redlease::ManualClock clock;
  const redlease::Client redis{"memory:", {.clock = &clock}};
  const auto pause_beyond_the_ttl = [&] {
    clock.advance(31s);
    return "3.50";
  };
  try {
    publish_price(redis, "tea", pause_beyond_the_ttl);
    throw std::logic_error("a lost lease is reported");
  } catch (const redlease::LeaseLost&) {
    expect(!redlease::fenced_get(redis, "price:tea").value().has_value(), "no price is written");
  }
}

static void keeps_the_price_of_a_later_holder() {
  const redlease::Client redis{"memory:"};
  const auto let_another_holder_overtake = [&] {
    expect(redis.break_lease("lock:price:tea").value(), "the lease is held during the work");
    expect(publish_price(redis, "tea", [] { return "4.00"; }), "the later holder publishes its price");
    return "3.50";
  };
  try {
    publish_price(redis, "tea", let_another_holder_overtake);
    throw std::logic_error("a refused write is reported");
  } catch (const std::runtime_error&) {
    expect(redlease::fenced_get(redis, "price:tea").value() == "4.00", "the later price remains");
  }
}

int main() try {
  skips_a_busy_item();
  writes_nothing_after_a_long_pause();
  keeps_the_price_of_a_later_holder();
  std::cout << "All tests have passed.\n";
  return EXIT_SUCCESS;
} catch (const std::exception& error) {
  std::cerr << "Failed: " << error.what() << '\n';
  return EXIT_FAILURE;
}
