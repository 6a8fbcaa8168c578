// Tests in virtual time that the asynchronous calls of one holder run in their order, and its release after them.
#include <exception>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "data_fixture.hpp"
#include "framework/clients/event_loop.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class AsyncOrder : public ::testing::Test {
 protected:
  AsyncOrder() {
    client.write(client.acquire("lock"), {}).value();  // loads the script
    proxy.delay(5ms);
  }
  template <class Holder>
  void start_write(const Holder& holder, const std::string& state, const std::stop_token& stop = {}) {
    ++started;
    caller.leases->write(holder, {{"SET", "state", state}}, stop,
                         [this](const Result<Replies>& result) { codes.push_back(code_of(result)); });
  }
  // The draft is large, and so has to wait for a connection of its own.
  template <class Holder>
  void start_draft_and_final(const Holder& holder) {
    start_write(holder, std::string(70'000, 'd'));
    start_write(holder, "final");
  }
  void await_writes() {
    while (codes.size() < started) caller.loop.run_one();
  }
  void expect_final_state() {
    await_writes();
    EXPECT_EQ(codes, std::vector<std::error_code>(started));
    EXPECT_TRUE(data.get("state") == "final");
  }
  bool becomes_free() {
    return eventually([&] { return !data.exists("lock") && !data.exists("more"); }, 1s);
  }

  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  const Client client{proxy.url()};
  AsyncCaller caller{client};
  std::size_t started{0};
  std::vector<std::error_code> codes;
};

TEST_F(AsyncOrder, SmallCallsDoNotOvertakeALargeWrite) {
  const AsyncGuard guard = caller.hold("lock", {});
  start_draft_and_final(guard);
  std::optional<Result<Replies>> read;
  caller.leases->read(guard, {{"GET", "state"}}, into(read));
  EXPECT_TRUE(caller.loop.await(read).value() == Replies{"final"});
  expect_final_state();
}

TEST_F(AsyncOrder, WriteOfAnUpdateFollowsThoseOfItsFunction) {
  const auto decide = [this](const Replies&, const LeaseGuard& guard) -> Commands {
    start_write(guard, std::string(70'000, 'd'));
    start_write(guard, "draft");
    return {{"SET", "state", "final"}};
  };
  client.update("lock", {}, decide).value();
  expect_final_state();
  EXPECT_FALSE(data.exists("lock"));

  std::optional<Result<Replies>> result;
  caller.leases->update("lock", {}, decide, {},
                        [&](const std::exception_ptr&, Result<Replies> replies) { result = std::move(replies); });
  caller.loop.await(result).value();
  expect_final_state();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOrder, WriteDoesNotOvertakeOneThatMustBeRepeated) {
  const auto lease = client.acquire<Lease>("lock");
  proxy.withhold_requests();
  start_write(lease, "draft");
  std::this_thread::sleep_for(900ms);
  proxy.cut_all();
  start_write(lease, "final");
  expect_final_state();
}

TEST_F(AsyncOrder, AsynchronousReleaseFollowsTheWrites) {
  AsyncGuard guard = caller.hold("lock", {});
  start_draft_and_final(guard);
  EXPECT_EQ(caller.release(std::move(guard)), ReleaseOutcome::released);
  expect_final_state();
}

TEST_F(AsyncOrder, DestructorOfAnyGuardQueuesItsReleaseBehindTheWrites) {
  for (const Target<Guard>& names : {Target<Guard>("lock"), Target<Guard>(multi_lease("lock", "more"))}) {
    std::optional<Guard> guard(client.acquire(names, {.on_lost = [](LossCause) { ADD_FAILURE(); }}));
    start_draft_and_final(*guard);
    const Stopwatch watch;
    guard.reset();
    EXPECT_LT(watch.elapsed(), 1ms);
    expect_final_state();
    EXPECT_TRUE(becomes_free());
  }
}

TEST_F(AsyncOrder, BlockingReleaseWaitsForTheWrites) {
  auto lease = client.acquire<Lease>("lock");
  start_draft_and_final(lease);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  expect_final_state();
  auto guard = client.acquire("lock");
  start_draft_and_final(guard);
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  expect_final_state();
}

TEST_F(AsyncOrder, CancelledWriteLeavesTheOthersInOrder) {
  const AsyncGuard guard = caller.hold("lock", {});
  std::stop_source stop;
  start_write(guard, std::string(70'000, 'd'));
  start_write(guard, "cancelled", stop.get_token());
  start_write(guard, "final");
  stop.request_stop();
  await_writes();
  EXPECT_EQ(codes, (std::vector<std::error_code>{Errc::cancelled, {}, {}}));
  EXPECT_TRUE(data.get("state") == "final");
}

// The first write may still arrive, and would then overwrite the second.
TEST_F(AsyncOrder, NothingFollowsAnUnknownWriteEvenIfItsGuardHasEnded) {
  std::stop_source stop;
  {
    const AsyncGuard guard = caller.hold("lock", {});
    proxy.withhold_requests();
    start_write(guard, "draft", stop.get_token());
    start_write(guard, "final");
  }
  std::this_thread::sleep_for(100ms);
  stop.request_stop();
  await_writes();
  EXPECT_EQ(codes, (std::vector<std::error_code>{Errc::unknown_outcome, Errc::lost}));
  proxy.heal();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOrder, CallsOfDifferentHoldersRunSideBySide) {
  const AsyncGuard first = caller.hold("lock", {}), second = caller.hold("more", {});
  const Stopwatch watch;
  start_write(first, "final");
  start_write(second, "final");
  expect_final_state();
  EXPECT_LT(watch.elapsed(), 15ms);
}

}  // namespace
}  // namespace redlease
