// Tests AsyncClient::update in virtual time. AsioClient::async_update is tested in async/asio.
#include <exception>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "data_fixture.hpp"
#include "framework/clients/event_loop.hpp"
#include "redlease/detail/lease/core.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class AsyncUpdate : public ::testing::Test {
 protected:
  AsyncUpdate() {
    client->update(multi_lease("lock", "more"), {{"GET", "count"}}, add_one_to_count).value();  // loads the scripts
    data.del("count");
  }
  template <class Function, class Key = const char*>
  void start(Function decide, const LeaseOptions& options = {}, const Key& key = "lock") {
    caller.leases->update(key, {{"GET", "count"}}, std::move(decide), options, stop.get_token(),
                          [this](const std::exception_ptr& exception, Result<Replies> replies) {
                            thrown = exception;
                            into(result)(std::move(replies));
                          });
  }
  Result<Replies> await() { return caller.loop.await(result); }
  bool becomes_free() {
    return eventually([&] { return !data.exists("lock"); }, 2s);
  }
  static Commands never(const Replies&) {
    ADD_FAILURE() << "the function was called";
    return {};
  }

  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  std::optional<Client> client{std::in_place, proxy.url()};
  const std::weak_ptr<detail::Core> core{detail::Core::of(*client)->weak_from_this()};
  AsyncCaller caller{*client};
  std::stop_source stop;
  std::exception_ptr thrown;
  std::optional<Result<Replies>> result;
};

TEST_F(AsyncUpdate, TakesTwoRoundTripsAndRunsItsFunctionOnTheLoop) {
  proxy.delay(10ms);
  const Stopwatch watch;
  start([this, loop_thread = std::this_thread::get_id(), move_only = std::make_unique<int>(5)](
            const Replies& old, const LeaseGuard& guard) -> Commands {
    EXPECT_EQ(std::this_thread::get_id(), loop_thread);
    EXPECT_EQ(data.get("lock"), guard.token().str());
    return {{"SET", "count", old[0].integer_or(0) + *move_only}};
  });
  EXPECT_EQ(await().value(), Replies{"OK"});
  EXPECT_EQ(watch.elapsed() / 20ms, 2);
  EXPECT_EQ(data.get("count"), "5");
  EXPECT_FALSE(data.exists("lock"));
}

TEST_F(AsyncUpdate, TakesSeveralNamesAndLargeValues) {
  const std::string large(100'000, 'a');
  data.set("count", large);
  const auto append = [](const Replies& old, const MultiLeaseGuard& guard) -> Commands {
    EXPECT_EQ(guard.grants().size(), 2U);
    return {{"SET", "count", old[0].text() + "b"}};
  };
  start(append, {}, multi_lease("lock", "more"));
  await().value();
  EXPECT_TRUE(data.get("count") == large + "b");
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncUpdate, HasTheResultsOfTheBlockingOne) {
  {
    const auto holder = client->acquire("lock");
    start(never);
    EXPECT_EQ(code_of(await()), Errc::busy);
  }
  start([](const Replies&) { return Commands(); });
  EXPECT_TRUE(await().value().empty());
  start([&](const Replies& old) {
    data.del("lock");
    return add_one_to_count(old);
  });
  const Error lost = await().error();
  EXPECT_EQ(lost.code, Errc::lost);
  EXPECT_FALSE(lost.is_final());
  data.set("count", "1");
  start([&](const Replies&) -> Commands {
    data.del("count");
    return {{"INCR", "count"}};
  });
  EXPECT_EQ(code_of(await()), Errc::key_expired);
  EXPECT_THROW(caller.leases->update("lock", {{"INCR", "count"}}, never, {}, [](const auto&...) {}),
               std::invalid_argument);
}

TEST_F(AsyncUpdate, ExceptionGoesToTheHandlerAndReleasesTheLease) {
  start([](const Replies&) -> Commands { throw std::range_error("no"); });
  EXPECT_EQ(code_of(await()), Errc::cancelled);
  EXPECT_THROW(std::rethrow_exception(thrown), std::range_error);
  start([](const Replies&) -> Commands { return {{"INCR", "count"}, {"SADD", "set"}}; });
  EXPECT_EQ(code_of(await()), Errc::cancelled);
  EXPECT_THROW(std::rethrow_exception(thrown), std::invalid_argument);
  EXPECT_TRUE(becomes_free());
  EXPECT_FALSE(data.exists("count"));
}

TEST_F(AsyncUpdate, OnLostIsNotCalledAfterItsFunctionHasThrown) {
  const auto lose_and_throw = [&](const Replies&, const LeaseGuard& guard) -> Commands {
    data.del("lock");
    caller.leases->write(guard, {{"INCR", "count"}}, [](const Result<Replies>&) {});
    throw std::range_error("no");
  };
  start(lose_and_throw, {.on_lost = [](LossCause) { ADD_FAILURE() << "what it refers to may be gone by now"; }});
  EXPECT_EQ(code_of(await()), Errc::cancelled);
  std::this_thread::sleep_for(2s);
  EXPECT_FALSE(data.exists("count"));
}

TEST_F(AsyncUpdate, ResultOfACancellationIsTrueWheneverItComes) {
  proxy.delay(10ms);
  std::set<std::error_code> seen;
  for (Millis delay = 0ms; delay < 50ms; delay += 2ms) {
    data.del("count");
    stop = {};
    start(add_one_to_count, {.wait = 5s});
    const std::jthread canceller([&] {
      std::this_thread::sleep_for(delay);
      stop.request_stop();
    });
    const std::error_code code = code_of(await());
    seen.insert(code);
    std::this_thread::sleep_for(200ms);
    EXPECT_FALSE(data.exists("lock"));
    if (code != Errc::unknown_outcome) {
      EXPECT_EQ(data.exists("count"), !code) << delay.count();
    }
  }
  EXPECT_EQ(seen, (std::set<std::error_code>{{}, Errc::cancelled, Errc::unknown_outcome}));
}

TEST_F(AsyncUpdate, FunctionIsNotCalledAfterACancellationOrTheEndOfItsClient) {
  start(never);
  ASSERT_TRUE(caller.loop.has_work(1s));
  stop.request_stop();
  EXPECT_EQ(code_of(await()), Errc::cancelled);
  stop = {};
  start(never);
  ASSERT_TRUE(caller.loop.has_work(1s));
  caller.leases.reset();
  EXPECT_EQ(code_of(await()), Errc::cancelled);
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncUpdate, EndOfItsClientDuringTheAcquireIsNoUnknownWrite) {
  proxy.stall();
  start(never);
  std::this_thread::sleep_for(10ms);
  caller.leases.reset();
  client.reset();
  EXPECT_TRUE(core.expired()) << "the loop's pending function must not keep the Client's threads running";
  EXPECT_EQ(code_of(await()), Errc::cancelled);
  proxy.heal();
}

TEST_F(AsyncUpdate, EndOfItsClientDuringTheWriteMakesThatUnknown) {
  start([&](const Replies& old) {
    proxy.withhold_replies();
    return add_one_to_count(old);
  });
  caller.loop.run_one();
  std::this_thread::sleep_for(10ms);
  caller.leases.reset();
  client.reset();
  EXPECT_TRUE(core.expired());
  const Error error = await().error();
  EXPECT_EQ(error.code, Errc::unknown_outcome);
  EXPECT_TRUE(error.is_final());
  EXPECT_FALSE(caller.loop.has_work());
}

TEST_F(AsyncUpdate, EndOfItsClientBetweenTheHalvesReleasesTheLease) {
  start(never);
  ASSERT_TRUE(caller.loop.has_work(1s));
  caller.leases.reset();
  client.reset();
  EXPECT_TRUE(core.expired());
  EXPECT_FALSE(data.exists("lock"));
  EXPECT_EQ(code_of(await()), Errc::cancelled);
}

TEST_F(AsyncUpdate, FunctionMayDestroyItsClient) {
  start([&](const Replies& old) {
    caller.leases.reset();
    client.reset();
    return add_one_to_count(old);
  });
  EXPECT_EQ(code_of(await()), Errc::cancelled);
  EXPECT_FALSE(data.exists("lock") || data.exists("count"));
}

TEST_F(AsyncUpdate, LoopThatHasStoppedKeepsNoLease) {
  start(never, {.ttl = 1s});
  std::this_thread::sleep_for(1'100ms);
  EXPECT_FALSE(data.exists("lock"));
  EXPECT_EQ(code_of(await()), Errc::timed_out);
}

}  // namespace
}  // namespace redlease
