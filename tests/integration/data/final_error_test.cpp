// Tests in virtual time that a program which retries until Error::is_final() never repeats a write that may be done.
#include <chrono>
#include <optional>

#include "data_fixture.hpp"
#include "framework/clients/event_loop.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class FinalError : public ::testing::Test {
 protected:
  template <class Value>
  static bool is_unknown_and_final(const Result<Value>& result) {
    return result.error().code == Errc::unknown_outcome && result.error().is_final();
  }

  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  const Client client{proxy.url()};
};

TEST_F(FinalError, RetriedPaymentCountsOnce) {
  client.update("lock", {{"GET", "count"}}, add_one_to_count).value();  // loads the scripts
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto pay = [&](const Replies& old) {
      if (attempt == 0) {
        proxy.withhold_replies();
        proxy.refuse();
      }
      return add_one_to_count(old);
    };
    const Result<Replies> paid = client.update("lock", {{"GET", "count"}}, pay, {.wait = 1min});
    proxy.refuse(false);
    proxy.cut_all();
    if (paid.has_value() || paid.error().is_final()) break;
  }
  EXPECT_EQ(data.get("count"), "2");
}

TEST_F(FinalError, UnansweredWriteIsFinal) {
  const auto lease = client.acquire("lock");
  proxy.stall();
  EXPECT_TRUE(is_unknown_and_final(client.write(lease, {{"INCR", "count"}})));
}

TEST_F(FinalError, WriteWhoseAsyncClientIsDestroyedIsFinal) {
  AsyncCaller caller(client);
  const auto lease = client.acquire("lock");
  proxy.stall();
  std::optional<Result<Replies>> result;
  caller.leases->write(lease, {{"INCR", "count"}}, into(result));
  caller.leases.reset();
  EXPECT_TRUE(is_unknown_and_final(caller.loop.await(result)));
}

TEST_F(FinalError, UnansweredFencedSetIsFinal) {
  client.ping().value();
  proxy.stall();
  EXPECT_TRUE(is_unknown_and_final(fenced_set(client, "price", "5", FencingToken{1})));
}

TEST_F(FinalError, UnansweredBreakIsFinal) {
  client.break_lease("lock").value();
  proxy.stall();
  EXPECT_TRUE(is_unknown_and_final(client.break_lease("lock")));
}

// The first request of a reset only reads, so the replies stop after as many bytes as such a read takes.
TEST_F(FinalError, UnansweredResetIsFinal) {
  ASSERT_EQ(run_once(client, "job", {.period = std::chrono::hours(24)}, [] {}).outcome, OnceOutcome::succeeded);
  const auto bytes_before = proxy.newest().down;
  last_run(client, "job").value();
  const auto bytes = proxy.newest().down;
  proxy.on_newest({.down = {.cut_after = bytes + (bytes - bytes_before) + 5}});
  proxy.refuse();
  EXPECT_TRUE(is_unknown_and_final(reset_last_run(client, "job")));
}

TEST_F(FinalError, UnansweredAcquireIsNotFinal) {
  (void)client.acquire("lock");
  proxy.stall();
  const auto result = client.try_acquire("lock");
  EXPECT_EQ(result.error().code, Errc::unknown_outcome);
  EXPECT_FALSE(result.error().is_final());
  EXPECT_FALSE(client.update("lock", {{"GET", "count"}}, add_one_to_count).error().is_final());
}

}  // namespace
}  // namespace redlease
