// Tests the reads and writes of AsyncClient. Those of AsioClient are tested in async/asio.
#include <algorithm>
#include <optional>
#include <stop_token>
#include <utility>

#include "data_fixture.hpp"
#include "framework/clients/event_loop.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class AsyncData : public ::testing::Test {
 protected:
  // Starts a write whose request the proxy holds back.
  template <class Holder>
  void start_unanswered_write(const Holder& holder, const std::stop_token& stop = {}) {
    client.write(holder, {}).value();  // loads the script
    ASSERT_TRUE(eventually([&] { return std::ranges::none_of(data.keys(), is_record); }, 20s));
    const std::uint64_t received = proxy.stats(0).up_received;
    proxy.withhold_requests();
    caller.leases->write(holder, {{"INCR", "count"}}, stop, into(result));
    ASSERT_TRUE(eventually([&] { return proxy.stats(0).up_received > received + 300; }, 20s));
  }

  const LeaseOptions unrenewed{.ttl = 1min, .op_timeout = 20s, .renew = false};
  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  const Client client{proxy.url()};
  AsyncCaller caller{client};
  std::optional<Result<Replies>> result;
};

TEST_F(AsyncData, ResultsComeOnTheLoop) {
  const AsyncGuard guard = caller.hold("lock", unhurried);
  caller.leases->write(guard, {{"INCR", "count"}}, into(result));
  ASSERT_TRUE(caller.loop.has_work(20s));
  EXPECT_FALSE(result);
  EXPECT_EQ(caller.loop.await(result).value(), Replies{1});
  const auto lease = client.acquire<Lease>("other", unhurried);
  caller.leases->read(lease, {{"GET", "count"}}, into(result));
  EXPECT_EQ(caller.loop.await(result).value(), Replies{"1"});
  EXPECT_THROW(caller.leases->read(guard, {{"INCR", "count"}}, into(result)), std::invalid_argument);
}

TEST_F(AsyncData, LossIsAResultToo) {
  const auto guard = client.acquire("lock", unrenewed);
  data.del("lock");
  for (int i = 0; i < 2; ++i) {
    caller.leases->write(guard, {{"INCR", "count"}}, into(result));
    EXPECT_EQ(code_of(caller.loop.await(result)), Errc::lost);
    EXPECT_FALSE(guard.held());
  }
}

TEST_F(AsyncData, HolderMayEndBeforeItsWrite) {
  std::stop_source stop;
  {
    // A large value has a connection of its own, so the other calls go on while it is held back.
    const auto guard = client.acquire("lock", unrenewed);
    const Commands large{{"SET", "value", std::string(100'000, 'a')}};
    client.write(guard, large).value();
    const std::uint64_t received = proxy.newest().up_received;
    proxy.on_newest({.up = {.withhold = true}});
    caller.leases->write(guard, large, stop.get_token(), into(result));
    ASSERT_TRUE(eventually([&] { return proxy.newest().up_received > received; }, 20s));
  }
  // This guard takes the other's place in the Renewer, and must not be taken for it.
  const auto next = client.acquire("next", unrenewed);
  stop.request_stop();
  EXPECT_EQ(code_of(caller.loop.await(result)), Errc::unknown_outcome);
  EXPECT_TRUE(next.held());
  proxy.heal();
}

TEST_F(AsyncData, StopMakesAPendingWriteUnknown) {
  const auto lease = client.acquire<Lease>("lock", unhurried);
  std::stop_source stop;
  ASSERT_NO_FATAL_FAILURE(start_unanswered_write(lease, stop.get_token()));
  stop.request_stop();
  EXPECT_EQ(code_of(caller.loop.await(result)), Errc::unknown_outcome);
  EXPECT_EQ(lease.loss(), LossCause::unknown_write);
  proxy.heal();
}

TEST_F(AsyncData, UnknownWriteEndsTheGuardThatHasTakenItsLeaseOver) {
  auto lease = client.acquire<Lease>("lock", unhurried);
  std::stop_source stop;
  ASSERT_NO_FATAL_FAILURE(start_unanswered_write(lease, stop.get_token()));
  const LeaseGuard guard(client, std::move(lease), unrenewed);
  stop.request_stop();
  EXPECT_EQ(code_of(caller.loop.await(result)), Errc::unknown_outcome);
  EXPECT_EQ(guard.loss(), LossCause::unknown_write);
  proxy.heal();
}

TEST_F(AsyncData, EndOfTheAsyncClientMakesAPendingWriteUnknown) {
  const auto guard = client.acquire("lock", unrenewed);
  ASSERT_NO_FATAL_FAILURE(start_unanswered_write(guard));
  caller.leases.reset();
  EXPECT_EQ(guard.loss(), LossCause::unknown_write);
  EXPECT_EQ(code_of(caller.loop.await(result)), Errc::unknown_outcome);
  proxy.heal();
  EXPECT_TRUE(eventually([&] { return !data.exists("lock"); }, 20s));
  EXPECT_FALSE(caller.loop.has_work());
}

TEST_F(AsyncData, FakeStoreServesAsynchronousCalls) {
  const Client memory("memory:", {.store = [](const auto& command) { return CommandReply(command.back()); }});
  AsyncCaller in_memory(memory);
  const AsyncGuard guard = in_memory.hold("lock", {});
  in_memory.leases->write(guard, {{"SET", "a", 5}}, into(result));
  EXPECT_EQ(in_memory.loop.await(result).value(), Replies{"5"});
}

}  // namespace
}  // namespace redlease
