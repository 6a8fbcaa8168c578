// Tests a function that works under a lease, with GoogleTest and a real server.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <redlease/redlease.hpp>
#include <redlease/testing/redis_server.hpp>
#include <thread>

using namespace std::chrono_literals;

// The function under test. Returns how many invoices it has sent.
static int send_invoices(const redlease::Client& redis, int invoices, const std::function<void(int)>& send) {
  const redlease::AcquireResult result = redis.try_acquire("lock:invoices", {.ttl = 2min});
  if (result.busy()) return 0;                  // Another process is sending the invoices.
  const redlease::LeaseGuard& lease = *result;  // throws if the acquire has failed
  int sent = 0;
  while (sent < invoices && lease.held()) send(++sent);
  return sent;
}

// Each test gets an empty server of its own. It is declared first, so that it outlives the Clients.
struct Invoices : testing::Test {
  redlease::RedisServer server;
  const redlease::Client redis{server.url()};
  const redlease::Client other_process{server.url()};
};

TEST_F(Invoices, AllAreSentAndTheLeaseIsReleased) {
  EXPECT_EQ(send_invoices(redis, 3, [](int) {}), 3);
  EXPECT_FALSE(other_process.inspect("lock:invoices").value().held);
}

TEST_F(Invoices, NoneIsSentWhileAnotherProcessHasTheLease) {
  const auto other = other_process.acquire("lock:invoices");
  EXPECT_EQ(send_invoices(redis, 3, [](int) {}), 0);
}

TEST_F(Invoices, SendingStopsIfTheServerLosesItsData) {
  const auto restart_at_first = [this](int invoice) {
    if (invoice == 1) server.restart();
    std::this_thread::sleep_for(10ms);
  };
  EXPECT_LT(send_invoices(redis, 1000, restart_at_first), 1000);
}
