// Unit tests of publish_price(). They keep their leases in memory, so they need no server.
#include "publish_price.hpp"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <map>
#include <print>
#include <redlease/redlease.hpp>
#include <redlease/testing/manual_clock.hpp>
#include <stdexcept>
#include <string>
#include <system_error>
#include <vector>

using namespace std::chrono_literals;

static void expect(bool condition, const char* expectation) {
  if (!condition) throw std::logic_error(expectation);
}

struct Shop {
  redlease::CommandReply run(const std::vector<std::string>& words) {  // publish_price sends only SET.
    data[words[1]] = words[2];
    return "OK";
  }

  std::map<std::string, std::string> data;
  redlease::ManualClock clock;
  const redlease::Client redis{"memory:", {.clock = &clock, .store = [this](const auto& words) { return run(words); }}};
};

static void skips_a_busy_item() {
  Shop shop;
  const auto other_holder = shop.redis.acquire("lock:price:tea");
  expect(!publish_price(shop.redis, "tea", [] { return "3.50"; }), "a busy item is skipped");
}

static void writes_nothing_after_a_long_pause() {
  Shop shop;
  const auto pause_beyond_the_ttl = [&] {
    shop.clock.advance(31s);
    return "3.50";
  };
  try {
    publish_price(shop.redis, "tea", pause_beyond_the_ttl);
    throw std::logic_error("a lost lease is reported");
  } catch (const std::system_error& error) {
    expect(error.code() == redlease::Errc::lost && shop.data.empty(), "no price is written");
  }
}

static void keeps_the_price_of_a_later_holder() {
  Shop shop;
  const auto let_another_holder_overtake = [&] {
    expect(shop.redis.break_lease("lock:price:tea").value(), "the lease is held during the work");
    expect(publish_price(shop.redis, "tea", [] { return "4.00"; }), "the later holder publishes its price");
    return "3.50";
  };
  try {
    publish_price(shop.redis, "tea", let_another_holder_overtake);
    throw std::logic_error("a refused write is reported");
  } catch (const std::system_error&) {
    expect(shop.data["price:tea"] == "4.00", "the later price remains");
  }
}

int main() try {
  skips_a_busy_item();
  writes_nothing_after_a_long_pause();
  keeps_the_price_of_a_later_holder();
  std::println("All tests have passed.");
  return EXIT_SUCCESS;
} catch (const std::exception& error) {
  std::println(stderr, "Failed: {}", error.what());
  return EXIT_FAILURE;
}
