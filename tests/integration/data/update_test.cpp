// Tests Client::update with real servers, and with `memory:` and a fake store.
#include <algorithm>
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "data_fixture.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/scripted_server.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Kinds = std::vector<std::string>;

const Commands read_count{{"GET", "count"}};

class Update : public ::testing::Test {
 protected:
  Result<Replies> add_one(const LeaseOptions& options = unhurried) {
    return client.update("lock", read_count, add_one_to_count, options);
  }

  RedisServer server;
  RawClient data{server.unix_url()};
  const std::shared_ptr<WriteEvents> events{std::make_shared<WriteEvents>()};
  const Client client{server.unix_url(), {.observer = events, .call_timeout = 20s}};
};

TEST_F(Update, FunctionRunsOnceUnderItsGuard) {
  data.set("count", "4");
  int calls = 0;
  const auto decide = [&](const Replies& old, const LeaseGuard& guard) -> Commands {
    ++calls;
    EXPECT_EQ(data.get("lock"), guard.token().str());
    EXPECT_EQ(client.read(guard, read_count).value(), old);
    return {{"INCRBY", "count", old[0].integer()}, {"SET", "fence", to_integer(guard.fencing_token())}};
  };
  EXPECT_EQ(client.update("lock", read_count, decide, unhurried).value(), (Replies{8, "OK"}));
  EXPECT_EQ(calls, 1);
  EXPECT_FALSE(data.exists("lock"));
  EXPECT_GT(Millis(data.pttl(meta_key_of("lock"))), 9min);
  EXPECT_LT(Millis(data.pttl(meta_key_of("lock"))), 11min);
  EXPECT_TRUE(events->kinds().empty());
}

TEST_F(Update, NoWritesOrAnExceptionOnlyRelease) {
  EXPECT_TRUE(client.update("lock", {}, [](const Replies&) { return Commands(); }, unhurried).value().empty());
  EXPECT_FALSE(data.exists("lock"));
  const auto fail = [](const Replies&) -> Commands { throw std::range_error("no"); };
  EXPECT_THROW((void)client.update("lock", read_count, fail, unhurried), std::range_error);
  const auto malformed = [](const Replies&) -> Commands { return {{"INCR", "count"}, {"SADD", "set"}}; };
  EXPECT_THROW((void)client.update("lock", read_count, malformed, unhurried), std::invalid_argument);
  EXPECT_EQ(data.keys(), Kinds{meta_key_of("lock")});
}

TEST_F(Update, FunctionIsNotCalledWithoutTheLeaseOrTheReplies) {
  const auto never = [](const Replies&) -> Commands { throw std::logic_error("called"); };
  EXPECT_THROW((void)client.update("lock", {{"INCR", "count"}}, never), std::invalid_argument);
  EXPECT_TRUE(data.keys().empty());

  data.command({"RPUSH", "count", "a"});
  EXPECT_EQ(code_of(client.update("lock", read_count, never, {.op_timeout = 10s, .min_hold = 1h})), Errc::server_error);
  const auto holder = client.acquire("lock", {.op_timeout = 10s});
  EXPECT_EQ(code_of(client.update("lock", read_count, never, {.op_timeout = 10s})), Errc::busy);
  EXPECT_TRUE(events->kinds().empty());
}

TEST_F(Update, LossJustBeforeTheWriteWritesNothing) {
  LossRecorder loss;
  const auto lose = [&](const Replies& old) {
    data.del("lock");
    return add_one_to_count(old);
  };
  const Error error = client.update("lock", read_count, lose, {.op_timeout = 10s, .on_lost = loss.recorder()}).error();
  EXPECT_EQ(error.code, Errc::lost);
  EXPECT_FALSE(error.is_final()) << "another update can succeed";
  EXPECT_EQ(loss.times, 1);
  EXPECT_FALSE(data.exists("count"));
}

TEST_F(Update, HonoursTheOptionsOfItsLease) {
  add_one({.op_timeout = 10s, .fenced = false}).value();
  add_one({.op_timeout = 10s, .await_release = false}).value();
  add_one({.wait = 20s, .op_timeout = 10s, .min_hold = 1h}).value();
  EXPECT_EQ(data.get("count"), "3");
  EXPECT_EQ(code_of(add_one({.op_timeout = 10s})), Errc::busy);
}

TEST_F(Update, TakesLargeValues) {
  const std::string large(std::size_t{2} << 20, 'a');
  data.set("value", large);
  add_one().value();  // loads the scripts
  const auto append = [](const Replies& old) -> Commands { return {{"SET", "value", old[0].text() + "b"}}; };
  client.update("lock", {{"GETRANGE", "value", 0, -1}}, append, unhurried).value();
  EXPECT_TRUE(contains(data.command({"INFO", "commandstats"}).text, "cmdstat_getrange:calls=2,"));
  const auto take = [](const Replies&) -> Commands { return {{"GETSET", "value", ""}}; };
  EXPECT_TRUE(client.update("lock", {}, take, unhurried).value() == Replies{large + "b"});
  EXPECT_FALSE(data.exists("lock"));
}

TEST_F(Update, HandsOverToAReader) {
  std::future<SharedLeaseGuard> reader;
  const auto decide = [&](const Replies& old) {
    reader = std::async(std::launch::async, [&] { return client.acquire(shared_lease("lock"), unhurried); });
    EXPECT_TRUE(eventually([&] { return client.inspect("lock").value().waiters == 1; }, 20s));
    return add_one_to_count(old);
  };
  client.update("lock", read_count, decide, unhurried).value();
  EXPECT_NO_THROW((void)reader.get());
}

TEST_F(Update, ContendersLoseNoUpdate) {
  std::vector<std::jthread> threads;
  threads.reserve(6);
  for (int i = 0; i < 6; ++i) {
    threads.emplace_back([&, i] {
      for (int turn = 0; turn < 100; ++turn) {
        if (i % 2 == 0) add_one().value();
        if (i % 2 == 1) client.update(multi_lease("a", "lock", "z"), read_count, add_one_to_count, unhurried).value();
      }
    });
  }
  threads.clear();
  EXPECT_EQ(data.get("count"), "600");
  EXPECT_TRUE(events->kinds().empty());
}

TEST_F(Update, IsTwoScriptsAndARefusedOneReadsNothing) {
  add_one().value();
  Monitor monitor(server.unix_url());
  const auto sent = [&](const char* name) { return std::ranges::count(monitor.lines(), name, &MonitorLine::name); };
  add_one().value();
  EXPECT_EQ(sent("EVALSHA"), 2);
  const auto holder = client.acquire<Lease>("lock", unhurried);
  monitor.clear();
  EXPECT_EQ(code_of(client.update("lock", {{"STRLEN", "count"}}, add_one_to_count, {.op_timeout = 10s})), Errc::busy);
  EXPECT_EQ(sent("EVALSHA"), 1);
  EXPECT_EQ(sent("STRLEN"), 0);
}

TEST_F(Update, WithoutAFenceNothingOfTheNameIsLeft) {
  for (int i = 0; i < 2; ++i) {
    add_one({.op_timeout = 10s, .fenced = false}).value();
    client.update(multi_lease("a", "b", "c"), read_count, add_one_to_count, {.op_timeout = 10s, .fenced = false})
        .value();
  }
  EXPECT_TRUE(eventually([&] { return data.keys() == Kinds{"count"}; }, 20s));
  EXPECT_EQ(data.get("count"), "4");
  const auto holder = client.acquire("lock", unhurried);
  EXPECT_EQ(code_of(add_one({.op_timeout = 10s, .fenced = false})), Errc::busy);
}

// The server has the scripts of releases, and refuses the write with NOSCRIPT.
TEST_F(Update, ReleaseDoesNotOvertakeAWriteThatMustBeRepeated) {
  add_one().value();
  const auto decide = [&](const Replies& old) {
    data.command({"SCRIPT", "FLUSH"});
    data.command({"SCRIPT", "LOAD", std::string(detail::Scripts::queue_release.source())});
    data.command({"SCRIPT", "LOAD", std::string(detail::Scripts::release.source())});
    return add_one_to_count(old);
  };
  client.update("lock", read_count, decide, unhurried).value();
  client.update(multi_lease("lock", "more"), read_count, decide, unhurried).value();
  EXPECT_EQ(data.get("count"), "3");
  EXPECT_FALSE(data.exists("lock") || data.exists("more"));
  EXPECT_TRUE(events->kinds().empty());
}

// The script of the last name reads before the name in front of it has been granted.
TEST_F(Update, ReadThatOvertakesAnAcquireIsNoLoss) {
  add_one().value();
  RawClient upstream(server.unix_url());
  bool has_refused = false;
  const ScriptedServer proxy([&](const ScriptedServer::Command& command) -> std::string {
    const bool asks_for_b = command.size() > 3 && command[0] == "EVALSHA" && command[3] == "b";
    if (asks_for_b && !std::exchange(has_refused, true)) return "-NOSCRIPT No matching script\r\n";
    return relayed(command, upstream.command(command));
  });
  Client(proxy.url()).update(multi_lease("a", "b", "c"), read_count, add_one_to_count, unhurried).value();
  EXPECT_EQ(data.get("count"), "2");
}

TEST_F(Update, WriteIsDoneEvenIfItsReleaseIsRefused) {
  data.command(words_of("ACL SETUSER app on >secret ~* +@all -del"));
  const Client restricted("redis://app:secret@127.0.0.1:" + std::to_string(server.port()), {.observer = events});
  EXPECT_EQ(restricted.update("lock", read_count, add_one_to_count, unhurried).value(), Replies{"OK"});
  EXPECT_EQ(events->kinds(), Kinds{"release_failed"});
}

// A proxy answers the first acquire with an error, although it has run. Its read has succeeded, then the lease
// passes to another holder, and then the waiter's next request gets it again with the same token.
TEST_F(Update, ReadUnderAnEarlierGrantIsNotUsed) {
  add_one().value();
  RawClient upstream(server.unix_url());
  int acquires = 0;
  const ScriptedServer proxy([&](const ScriptedServer::Command& command) -> std::string {
    if (command[0] == "SUBSCRIBE") return "-ERR unknown command 'SUBSCRIBE'\r\n";
    const auto runs = [&](const detail::Script& script) {
      return command.size() > 1 && (command[1] == script.sha() || command[1] == script.source());
    };
    const RawReply reply = upstream.command(command);
    if (!runs(detail::Scripts::data_acquire) || ++acquires > 1) return relayed(command, reply);
    upstream.del("lock");
    add_one().value();
    return "-ERR the proxy has lost its server\r\n";
  });
  Client(proxy.url()).update("lock", read_count, add_one_to_count, unhurried).value();
  EXPECT_EQ(data.get("count"), "3");
}

TEST_F(Update, ReadThatIsSlowerThanAnOpTimeoutIsSentAlone) {
  add_one().value();
  RawClient upstream(server.unix_url());
  const ScriptedServer proxy([&](const ScriptedServer::Command& command) -> std::string {
    if (command[0] == "SUBSCRIBE") return "-ERR unknown command 'SUBSCRIBE'\r\n";
    const detail::Script& with_read = detail::Scripts::data_acquire;
    const RawReply reply = upstream.command(command);
    const bool reads = command.size() > 1 && (command[1] == with_read.sha() || command[1] == with_read.source());
    return reads ? "" : relayed(command, reply);
  });
  Client(proxy.url()).update("lock", read_count, add_one_to_count, {.wait = 30s}).value();
  EXPECT_EQ(data.get("count"), "2");
}

class FakeStore : public ::testing::Test {
 protected:
  CommandReply run(const std::vector<std::string>& command) {
    before(command.at(0));
    if (command[0] == "GET") return values.contains(command.at(1)) ? values[command[1]] : CommandReply();
    if (command[0] != "SET") throw std::runtime_error("ERR the fake lacks " + command[0]);
    values[command.at(1)] = command.at(2);
    return "OK";
  }

  std::map<std::string, std::string> values;
  std::function<void(const std::string& name)> before{[](const std::string&) {}};
  const ClientOptions options{.store = [this](const std::vector<std::string>& command) { return run(command); }};
  const Client client{"memory:fake-store", options};
};

TEST_F(FakeStore, GetsTheCommandsOfAllCalls) {
  client.update(multi_lease("lock", "more"), read_count, add_one_to_count).value();
  const auto lease = client.acquire<Lease>("lock");
  EXPECT_EQ(client.read(lease, read_count).value(), Replies{"1"});
  const Error error = client.write(lease, {{"SET", "a", 1}, {"INCR", "a"}, {"SET", "b", 1}}).error();
  EXPECT_EQ(error.failed_command, 2U);
  EXPECT_TRUE(contains(error.detail, "the fake lacks INCR"));
  EXPECT_EQ(values, (std::map<std::string, std::string>{{"a", "1"}, {"count", "1"}}));
  EXPECT_THROW(Client("redis://127.0.0.1:1", options), std::invalid_argument);
}

TEST_F(FakeStore, CanTakeTheLeaseJustBeforeTheWrite) {
  before = [&](const std::string&) { EXPECT_TRUE(client.break_lease("lock").value()); };
  EXPECT_EQ(code_of(client.update("lock", read_count, add_one_to_count)), Errc::lost);
  EXPECT_TRUE(values.empty());
}

TEST_F(FakeStore, CanMakeAWriteUnknownWithOrWithoutRunningIt) {
  for (const bool runs : {false, true}) {
    const auto store = [&](const std::vector<std::string>& command) {
      if (command[0] == "GET") return run(command);
      if (runs) run(command);
      throw std::system_error(Errc::unknown_outcome);
    };
    const Client unreliable("memory:", {.store = store});
    const auto decide = [](const Replies&) -> Commands { return {{"SET", "a", 1}, {"SET", "b", 1}}; };
    const Error error = unreliable.update("lock", read_count, decide).error();
    EXPECT_EQ(error.code, Errc::unknown_outcome);
    EXPECT_TRUE(error.is_final());
    EXPECT_EQ(values.size(), runs ? 2U : 0U);

    const auto lease = unreliable.acquire("lock", {.wait = 20s});
    EXPECT_EQ(code_of(unreliable.write(lease, {{"SET", "a", 1}})), Errc::unknown_outcome);
    EXPECT_EQ(lease.loss(), LossCause::unknown_write);
  }
}

TEST_F(FakeStore, NextHolderDoesNotSeeHalfAWrite) {
  const auto lease = client.acquire("lock");
  std::future<Replies> seen;
  before = [&](const std::string& name) {
    if (name != "SET" || values.size() != 1) return;
    client.break_lease("lock").value();
    seen = std::async(std::launch::async, [this] {
      const Client other("memory:fake-store", options);
      return other.read(other.acquire("lock"), {{"GET", "a"}, {"GET", "b"}}).value();
    });
    EXPECT_EQ(seen.wait_for(50ms), std::future_status::timeout);
  };
  client.write(lease, {{"SET", "a", 1}, {"SET", "b", 1}}).value();
  EXPECT_EQ(seen.get(), (Replies{"1", "1"}));
}

}  // namespace
}  // namespace redlease
