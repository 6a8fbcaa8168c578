// Tests that release 0.1.0 and the current code can contend for the same name, as they do during a rolling upgrade. See
// docs/protocol.md.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "framework/outcome.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::older_release_test {

using namespace std::chrono_literals;
using testing_support::outcome_of;
using Words = std::vector<std::string>;

const LeaseOptions one_try{.ttl = 1min, .op_timeout = 20s}, patient{.ttl = 1min, .wait = 1min, .op_timeout = 20s};

// Reads a script, and the files that it includes, from the folder 0.1.0. That folder is a copy of src/lua as it was
// released, and must never change.
std::string old_script(const std::string& name) {
  const std::string include = "-- include ";
  std::ifstream file(REDLEASE_SOURCE_DIR "/tests/integration/compatibility/0.1.0/" + name);
  if (!file) throw std::runtime_error("release 0.1.0 has no script " + name);
  std::string text;
  for (std::string line; std::getline(file, line);) {
    text += line.starts_with(include) ? old_script(line.substr(include.size())) : line;
    text += '\n';
  }
  return text;
}

// Imitates a process of release 0.1.0 that uses the lease "job". It runs that release's scripts directly and uses none
// of the current library, so that its behaviour cannot change with the library.
class OldClient {
 public:
  // `share` is the suffix of the owner token: "+1/2" for one of a semaphore's two permits, "+r" for a reader, or empty
  // for an exclusive lease.
  explicit OldClient(const RedisServer& server, const std::string& share = "")
      : raw_(server.url()), token_("0123456789abcdef.0123456789abcdef0123456789abcdef" + share) {}

  // These three functions return the fence if the lease is granted.
  std::optional<std::uint64_t> try_acquire() {
    if (is_share()) return fence_in(ask("try"));
    const RawReply reply = run("acquire.lua", keys_, {token_, "60000", "old:1 label", "0", never, "1260000"});
    return fence_in(word_of(reply) == "waiters" ? ask("try") : reply);
  }
  std::optional<std::uint64_t> wait_in_queue() { return fence_in(ask("join")); }
  std::optional<std::uint64_t> try_acquire_in_quorum() {
    return fence_in(
        run("quorum/acquire.lua", {"job", meta_}, {token_, "60000", "old:1 label", "0", never, "600000", "0"}));
  }

  bool renew() { return word_of(run("renew.lua", {"job"}, {token_, "60000"})) == "renewed"; }
  bool release() {
    if (is_share()) return word_of(run("shares/release.lua", keys_, {token_, "600000", ""})) == "released";
    RawReply reply = run("release.lua", keys_, {token_, "keep"});
    if (word_of(reply) == "waiters") reply = run("queue/release.lua", keys_, {token_, "600000", "", "none"});
    return word_of(reply) == "released";
  }
  bool release_in_quorum() {
    return word_of(run("quorum/release.lua", {"job", meta_}, {token_, "600000", "in_order", "silent", "none"})) ==
           "released";
  }
  bool fenced_set(const std::string& fence, const std::string& value) {
    return word_of(run("fenced/set.lua", {"stock"}, {fence, value, "an-older-writer", "1"})) == "written";
  }
  bool increments_if_held() {
    const Words command{"EVAL", old_script("if_held.lua"), "3", "job", meta_, "count", "1", token_, "none", "2", "INCR",
                        "count"};
    return raw_.command(command).kind == RawReply::Kind::array;
  }
  // Sends the same command each time. Returns "ran", or the first word of the error.
  std::string increment_with_window(const std::string& fence) {
    const RawReply reply = raw_.command({"EVAL", old_script("../d74d37a9/if_held.lua"), "5", "job", meta_, "count",
                                         "job:{job}writes.lease:seen", "job:{job}absent.lease:seen", "writer", "1",
                                         "1800000000000", "1200000", "1", token_, fence, "2", "INCR", "count"});
    return reply.kind == RawReply::Kind::array ? "ran" : reply.text.substr(0, reply.text.find(' '));
  }
  // Sends the same command each time, and returns its replies or its error.
  std::string increment_with_record(const std::string& fence) {
    return to_string(raw_.command({"EVAL", old_script("../718ea9f3/if_held.lua"), "4", "job", meta_, "count",
                                   "job:{job}0123456789abcdef01234567.write.lease:seen", "9000000000000", "any", "1",
                                   token_, fence, "2", "INCR", "count"}));
  }
  const std::string& token() const { return token_; }
  // Records that period `id` has succeeded.
  void record_run(const std::string& id) {
    run("common/record.lua", {"job", "job:{job}lease:once"},
        {"", "v1 " + token_ + " " + id + " - 1 17 1800000000000 0 5 previous= - - old:1 label", "600000", ""});
  }

 private:
  // The time after which the server refuses an acquire as too late. It is so far ahead that none is refused.
  static constexpr const char* never = "9000000000000000";

  static std::string word_of(const RawReply& reply) {
    return reply.elements.empty() ? reply.text : reply.elements[0].text;
  }
  static std::optional<std::uint64_t> fence_in(const RawReply& reply) {
    if (word_of(reply) != "granted") return std::nullopt;
    return static_cast<std::uint64_t>(reply.elements.at(1).integer);
  }
  bool is_share() const { return token_.find('+') != std::string::npos; }
  RawReply ask(const std::string& action) {
    const std::string entry = "v1 " + token_ + " 60000 60000 0 - old:1 label";
    return run(is_share() ? "shares/acquire.lua" : "queue/acquire.lua", keys_,
               {token_, "60000", "old:1 label", "0", never, "600000", action, entry, "0", "60000", "-"});
  }
  RawReply run(const std::string& script, const Words& keys, const Words& arguments) {
    Words command{"EVAL", old_script(script), std::to_string(keys.size())};
    command.insert(command.end(), keys.begin(), keys.end());
    command.insert(command.end(), arguments.begin(), arguments.end());
    return raw_.run_script(command);
  }

  RawClient raw_;
  const std::string token_, meta_{"job:{job}lease:meta"};
  const Words keys_{"job", meta_, "job:{job}lease:queue", "job:{job}lease:seen"};
};

class OlderRelease : public ::testing::Test {
 protected:
  RedisServer server;
  OldClient old{server};
  const Client client{server.url(), {.call_timeout = 20s}};
};

TEST_F(OlderRelease, GuardedWritesOfBothVersionsTakeTurns) {
  RawClient data(server.url());
  for (int round = 0; round < 2; ++round) {
    auto lease = client.acquire<Lease>("job", one_try);
    EXPECT_EQ(client.write(lease, {{"INCR", "count"}}).value().at(0).integer(), 2 * round + 1);
    EXPECT_FALSE(old.increments_if_held());
    lease.release();
    ASSERT_TRUE(old.try_acquire());
    EXPECT_TRUE(old.increments_if_held());
    ASSERT_TRUE(old.release());
  }
  EXPECT_EQ(data.get("count"), "4");
}

// Commit d74d37a9 recognizes a repeat by a replay window, which is one key for each name.
TEST_F(OlderRelease, ReplayWindowAndRecordsLeaveEachOtherAlone) {
  RawClient data(server.url());
  const std::string fence = std::to_string(old.try_acquire().value());
  EXPECT_EQ(old.increment_with_window(fence), "ran");
  Lease adopted = client.adopt("job", OwnerToken(old.token()), one_try);
  ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
  EXPECT_EQ(client.write(adopted, {{"INCR", "count"}}).value().at(0).integer(), 2);
  adopted.release();
  client.update("job", {}, [](const Replies&) -> Commands { return {{"INCR", "count"}}; }, one_try).value();
  EXPECT_EQ(old.increment_with_window(fence), "ALREADYDONE");
  EXPECT_EQ(data.get("count"), "3");

  // The records go, and the window stays.
  const Words left{"job:{job}lease:meta", "job:{job}writes.lease:seen"};
  EXPECT_TRUE(eventually([&] { return data.keys("job*") == left; }, 20s));
}

// Commit 718ea9f3 keeps the record of each write, under another suffix.
TEST_F(OlderRelease, RecordsOfBothVersionsLeaveEachOtherAlone) {
  const std::string fence = std::to_string(old.try_acquire().value());
  EXPECT_EQ(old.increment_with_record(fence), "[1]");
  ASSERT_TRUE(old.release());
  Client(server.url())
      .update(
          "job", {}, [](const Replies&) -> Commands { return {{"INCR", "count"}}; }, one_try)
      .value();
  EXPECT_EQ(old.increment_with_record(fence), "[1]");
  EXPECT_EQ(RawClient(server.url()).get("count"), "2");
}

TEST_F(OlderRelease, HoldersExcludeEachOtherAndShareOneSequenceOfFences) {
  // Start with a fence that is far ahead of the server's clock. Later fences can then be higher only if each version
  // reads the last fence from the meta key that the other version wrote.
  LeaseOptions ahead = one_try;
  ahead.fence_floor = FencingToken{std::uint64_t{1} << 51};
  auto first = client.try_acquire<Lease>("job", ahead);
  EXPECT_FALSE(old.try_acquire());
  EXPECT_FALSE(old.release());
  ASSERT_EQ(first->release(), ReleaseOutcome::released);

  const std::uint64_t second = old.try_acquire().value();
  EXPECT_GT(second, to_integer(first->fencing_token().value()));
  EXPECT_TRUE(old.renew());
  const auto refused = client.try_acquire<Lease>("job", one_try);
  ASSERT_NE(refused.busy(), nullptr);
  EXPECT_EQ(refused.busy()->holder, "old:1 label");
  ASSERT_TRUE(old.release());

  const auto third = client.try_acquire<Lease>("job", one_try);
  EXPECT_GT(to_integer(third->fencing_token().value()), second);
}

TEST_F(OlderRelease, ContendersNeverHoldAtOnce) {
  constexpr int turns = 200;
  std::atomic<int> inside{0};
  std::uint64_t last_fence = 0;
  const auto work = [&](std::uint64_t fence) {
    ASSERT_EQ(++inside, 1);
    EXPECT_GT(fence, std::exchange(last_fence, fence));
    std::this_thread::yield();
    --inside;
  };
  const std::jthread older([&] {
    for (int turn = 0; turn < turns; ++turn) {
      std::optional<std::uint64_t> fence;
      ASSERT_TRUE(eventually([&] { return (fence = old.wait_in_queue()).has_value(); }, 1min));
      work(*fence);
      ASSERT_TRUE(old.release());
    }
  });
  for (int turn = 0; turn < turns; ++turn) {
    const LeaseGuard guard(client, "job", patient);
    work(to_integer(guard.fencing_token()));
  }
}

TEST_F(OlderRelease, EachHandsOverToTheOthersWaiter) {
  ASSERT_TRUE(old.try_acquire());
  auto waiter = std::async(std::launch::async, [&] { return client.try_acquire<Lease>("job", patient); });
  ASSERT_TRUE(eventually([&] { return client.inspect("job").value().waiters == 1; }, 20s));
  ASSERT_TRUE(old.release());
  ASSERT_FALSE(old.wait_in_queue());
  BasicAcquireResult<Lease> granted = waiter.get();

  EXPECT_EQ(client.inspect("job").value().waiting.at(0).holder, "old:1");
  ASSERT_EQ(granted->release(), ReleaseOutcome::released);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", one_try)), AcquireOutcome::busy);
  EXPECT_GT(old.wait_in_queue().value(), to_integer(granted->fencing_token().value()));
}

TEST_F(OlderRelease, OurWaiterTakesItsGrantFromTheMessage) {
  // If the grant message arrives late, the waiter does not trust it and sends a request instead. So this test may need
  // several attempts on a busy machine.
  const auto is_served_without_a_request = [&] {
    const auto metrics = std::make_shared<Metrics>();
    const Client observed(server.url(), {.observer = metrics});
    EXPECT_TRUE(old.try_acquire());
    auto waiter = std::async(std::launch::async, [&] { return observed.try_acquire<Lease>("job", {.wait = 1min}); });
    EXPECT_TRUE(eventually([&] { return client.inspect("job").value().waiters == 1; }, 20s));
    EXPECT_TRUE(old.release());
    EXPECT_EQ(outcome_of(waiter.get()), AcquireOutcome::acquired);
    const MetricsSnapshot counted = metrics->snapshot();
    return counted.wait_attempts == counted.busy;
  };
  EXPECT_TRUE(eventually(is_served_without_a_request, 20s));
}

TEST_F(OlderRelease, SemaphoreCountsThePermitsOfBoth) {
  OldClient permit(server, "+1/2"), two_permits(server, "+2/2"), reader(server, "+r");
  const auto target = semaphore("job", {.limit = 2});
  ASSERT_TRUE(permit.try_acquire());
  const auto ours = client.try_acquire(target, one_try);
  ASSERT_EQ(ours.outcome(), AcquireOutcome::acquired);
  EXPECT_EQ(outcome_of(client.try_acquire(target, one_try)), AcquireOutcome::busy);
  ASSERT_TRUE(permit.release());
  EXPECT_FALSE(two_permits.try_acquire());
  EXPECT_FALSE(reader.try_acquire());
  EXPECT_FALSE(old.try_acquire());
  EXPECT_TRUE(permit.try_acquire());
}

TEST_F(OlderRelease, QuorumHoldersExcludeEachOther) {
  const RedisServer second, third;
  OldClient at_second(second);
  const Client quorum(fmt::format("quorum:{},{},{}", server.url(), second.url(), third.url()), {.quarantine = 0ms});
  const std::uint64_t fence = old.try_acquire_in_quorum().value();
  ASSERT_TRUE(at_second.try_acquire_in_quorum());
  EXPECT_EQ(outcome_of(quorum.try_acquire<Lease>("job", one_try)), AcquireOutcome::busy);
  ASSERT_TRUE(old.release_in_quorum() && at_second.release_in_quorum());

  const auto ours = quorum.try_acquire<Lease>("job", patient);
  EXPECT_GT(to_integer(ours->fencing_token().value()), fence);
  EXPECT_FALSE(old.try_acquire_in_quorum() && at_second.try_acquire_in_quorum());
}

TEST_F(OlderRelease, PeriodThatItHasRunIsNotRunAgain) {
  old.record_run("2027-01-01");
  const auto job = [](const LeaseGuard&, const RunRecord&) { return 0; };
  EXPECT_EQ(run_once(client, "job", {.period_id = "2027-01-01"}, one_try, job).outcome, OnceOutcome::succeeded_earlier);
}

TEST_F(OlderRelease, FencedValueRefusesTheStaleWriterOfEither) {
  ASSERT_TRUE(old.fenced_set("5", "old"));
  EXPECT_EQ(fenced_get(client, "stock").value(), "old");
  EXPECT_EQ(fenced_set(client, "stock", "stale", FencingToken{4}).error().code, Errc::lost);
  EXPECT_TRUE(fenced_set(client, "stock", "new", FencingToken{6}).has_value());
  EXPECT_FALSE(old.fenced_set("5", "stale"));
}

}  // namespace redlease::older_release_test
