// Tests reads without a lease, with real servers.
#include <optional>
#include <string>
#include <vector>

#include "data_fixture.hpp"
#include "framework/clients/event_loop.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/topology.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class PlainRead : public ::testing::Test {
 protected:
  RedisServer server;
  RawClient data{server.unix_url()};
  const Client client{server.unix_url(), {.key_prefix = "app:", .call_timeout = 20s}};
};

TEST_F(PlainRead, IsOneRequestThatStoresNothingAndWorksAtAFullServer) {
  data.set("count", "5");
  EXPECT_TRUE(client.read({}).value().empty());
  data.config_set("maxmemory", "1");
  const std::string changes = data.info("rdb_changes_since_last_save");
  Monitor monitor(server.unix_url());
  EXPECT_EQ(client.read({{"GET", "count"}, {"GET", "missing"}}).value(), (Replies{5, std::nullopt}));
  EXPECT_EQ(std::ranges::count(monitor.lines(), false, &MonitorLine::by_script), 1);
  EXPECT_EQ(data.info("rdb_changes_since_last_save"), changes);
}

TEST_F(PlainRead, TakesLargeValues) {
  const std::string large(1'000'000, 'a');
  data.set("value", large);
  EXPECT_TRUE(client.read({{"GET", "value"}}).value() == Replies{large});
}

TEST_F(PlainRead, MistakesAndFailuresNameTheKey) {
  EXPECT_TRUE(contains(mistake_in([&] { return client.read({{"INCR", "count"}}); }), "may write"));
  data.set("count", "5");
  const Error error = client.read({{"LLEN", "count"}}).error();
  EXPECT_EQ(error.code, Errc::server_error);
  expect_helpful_error(error, "count", server.socket_path());
  QuorumServers servers(3);
  EXPECT_TRUE(contains(mistake_in([&] { return Client(servers.url()).read({{"GET", "count"}}); }), "quorum"));
}

TEST_F(PlainRead, ReplicaIsNotRead) {
  const RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(free_port())});
  const Error error = Client(replica.unix_url(), {.call_timeout = 500ms}).read({{"GET", "count"}}).error();
  EXPECT_TRUE(error.code == Errc::not_ready || error.code == Errc::timed_out) << error.detail;
}

TEST_F(PlainRead, NeedsOnlyThePermissionsForItsKeys) {
  data.command(words_of("ACL SETUSER app on >secret ~account:* +eval +evalsha +pexpire +get"));
  const Client restricted("redis://app:secret@127.0.0.1:" + std::to_string(server.port()), {.call_timeout = 20s});
  EXPECT_EQ(restricted.read({{"GET", "account:1"}}).value(), Replies{std::nullopt});
  EXPECT_EQ(code_of(restricted.read({{"GET", "other"}})), Errc::denied);
}

TEST_F(PlainRead, WorksAsynchronouslyAndWithAFakeStore) {
  data.set("count", "5");
  const Client memory("memory:", {.store = [](const auto&) { return CommandReply(5); }});
  for (const Client& each : {client, memory}) {
    AsyncCaller caller(each);
    std::optional<Result<Replies>> result;
    caller.leases->read({{"GET", "count"}}, into(result));
    EXPECT_EQ(caller.loop.await(result).value(), Replies{5});
    EXPECT_EQ(each.read({{"GET", "count"}}).value(), Replies{5});
  }
}

using PlainReadInEachTopology = TopologyTest;

TEST_P(PlainReadInEachTopology, FindsWhatAnUpdateHasWritten) {
  const Client client(url_, {.call_timeout = 20s});
  for (const std::string name : {"a", "b", "c", "d"}) {
    const auto store = [&](const Replies&) -> Commands { return {{"SET", name, name}}; };
    client.update("lock:{" + name + "}", {}, store, unhurried).value();
    EXPECT_EQ(client.read({{"GET", name}}).value(), Replies{name});
  }
  if (!cluster_) return;
  EXPECT_TRUE(contains(mistake_in([&] { return client.read({{"MGET", "a", "b"}}); }), "hash tag"));
  EXPECT_TRUE(contains(mistake_in([&] { return client.read({{"GET", "a}b"}}); }), "braces are empty or unmatched"));
}

INSTANTIATE_TEST_SUITE_P(, PlainReadInEachTopology, ::testing::Values("single", "sentinel", "cluster"));

}  // namespace
}  // namespace redlease
