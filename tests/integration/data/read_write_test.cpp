// Tests Client::read and Client::write with real servers that work.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "data_fixture.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/topology.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Kinds = std::vector<std::string>;

class ReadWrite : public ::testing::Test {
 protected:
  RedisServer server;
  RawClient data{server.unix_url()};
  const std::shared_ptr<WriteEvents> events{std::make_shared<WriteEvents>()};
  const Client client{server.unix_url(), {.key_prefix = "app:", .observer = events, .call_timeout = 20s}};
};

TEST_F(ReadWrite, RepliesAreExact) {
  const auto lease = client.acquire("lock", unhurried);
  const std::string bytes("a\0\r\n\xff", 5);
  const Commands writes{{"SET", bytes, bytes}, {"INCRBY", "count", 100'000'000'000'000'003}, {"RPUSH", "log", "", 2}};
  EXPECT_EQ(client.write(lease, writes).value(), (Replies{"OK", "100000000000000003", 2}));
  const Replies replies = client.read(lease, {{"GET", bytes}, {"GET", "missing"}, {"LRANGE", "log", 0, -1}}).value();
  EXPECT_EQ(replies, (Replies{bytes, std::nullopt, CommandReply::from_array({"", "2"})}));
  EXPECT_EQ(client.read(lease, {{"GET", "count"}}).value().at(0).integer(), 100'000'000'000'000'003);
  EXPECT_TRUE(client.write(lease, {}).value().empty());
  EXPECT_TRUE(client.read(lease, {}).value().empty());
  EXPECT_TRUE(events->kinds().empty());
}

TEST_F(ReadWrite, EachIsOneEvalshaAndLeavesNothingBehind) {
  const auto lease = client.acquire<Lease>("lock", unhurried);
  client.write(lease, {{"INCR", "count"}}).value();
  client.read(lease, {{"GET", "count"}}).value();
  Monitor monitor(server.unix_url());
  client.read(lease, {{"GET", "count"}}).value();
  EXPECT_EQ(monitor.script_commands(), (Kinds{"PEXPIRE", "GET", "GET", "GET"}));
  client.write(lease, {{"INCR", "count"}}).value();
  Kinds sent;
  for (const MonitorLine& line : monitor.lines()) {
    if (!line.by_script() && line.name() != "DEL") sent.push_back(line.name());
  }
  EXPECT_EQ(sent, (Kinds{"EVALSHA", "EVALSHA"}));
  EXPECT_TRUE(eventually([&] { return data.keys().size() == 3; }, 20s)) << "the lease, its meta and the count";
}

TEST_F(ReadWrite, ReadRefusesWhatMayWrite) {
  const auto lease = client.acquire("lock", unhurried);
  for (const Commands& commands : {Commands{{"GET", "a"}, {"incr", "count"}}, Commands{{"PUBLISH", "news", "a"}}})
    EXPECT_TRUE(contains(mistake_in([&] { return client.read(lease, commands); }), "may write"));
  EXPECT_EQ(code_of(client.read(lease, {{"MODULE.UNKNOWN", "a"}})), Errc::unsupported);
}

// A command under another name is as unknown to the table as one of a module.
TEST_F(ReadWrite, ServerDecidesWhetherAnUnknownCommandOnlyReads) {
  const RedisServer renamed({"rename-command STRLEN SIZEOF", "rename-command DECR LOWER"});
  const Client other(renamed.unix_url());
  const auto lease = other.acquire("lock", unhurried);
  EXPECT_EQ(other.read(lease, {{"SIZEOF", "count"}}).value(), Replies{0});
  EXPECT_EQ(code_of(other.read(lease, {{"LOWER", "count"}})), Errc::unsupported);
  EXPECT_EQ(other.write(lease, {{"SIZEOF", "count"}, {"LOWER", "count"}}).value(), (Replies{0, -1}));
}

TEST_F(ReadWrite, FailedCommandIsNamedAndNotTakenForARefusal) {
  const auto lease = client.acquire("lock", unhurried);
  const Error error = client.write(lease, {{"INCR", "a"}, {"RPUSH", "a", "x"}, {"SET", "b", 2}}).error();
  EXPECT_EQ(error.code, Errc::command_failed);
  EXPECT_EQ(error.failed_command, 2U);
  EXPECT_TRUE(error.is_final());
  EXPECT_TRUE(contains(error.detail, "WRONGTYPE"));
  EXPECT_TRUE(contains(error.detail, "the key \"a\""));
  EXPECT_FALSE(contains(error.detail, "nothing"));
  expect_helpful_error(error, "lock", server.socket_path());
  EXPECT_EQ(data.get("a"), "1");
  EXPECT_FALSE(data.exists("b"));
  EXPECT_EQ(code_of(client.read(lease, {{"LLEN", "a"}})), Errc::server_error);
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(events->kinds(), Kinds{"write_failed"});
}

TEST_F(ReadWrite, WhatAScriptMayNotRunWritesNothing) {
  const auto lease = client.acquire("lock", unhurried);
  for (const char* const name : {"EVAL", "FCALL", "MULTI", "BLPOP"}) {
    const auto write = [&] { return client.write(lease, {{"SET", "cart", "tea"}, {name, "return 1", 0}}); };
    EXPECT_TRUE(contains(mistake_in(write), name));
  }
  EXPECT_EQ(code_of(client.write(lease, {{"SET", "cart", "tea"}, {"HSTE", "k", "f", 1}})), Errc::unsupported);
  EXPECT_FALSE(data.exists("cart"));
}

TEST_F(ReadWrite, LossAtTheServerEndsTheGuard) {
  for (const LossCause cause : {LossCause::gone, LossCause::taken}) {
    LossRecorder loss;
    const auto both = client.acquire(multi_lease("a", "b"),
                                     {.ttl = 1h, .op_timeout = 20s, .renew = false, .on_lost = loss.recorder()});
    data.del("app:b");
    if (cause == LossCause::taken) data.set("app:b", "another");
    const Error error = client.write(both, {{"INCR", "count"}}).error();
    EXPECT_EQ(error.code, Errc::lost);
    EXPECT_TRUE(error.is_final());
    EXPECT_TRUE(contains(error.detail, "lease \"b\""));
    EXPECT_FALSE(contains(error.detail, both.token().str()));
    EXPECT_EQ(both.loss(), cause);
    EXPECT_TRUE(eventually([&] { return loss.times == 1; }, 20s));
    EXPECT_TRUE(client.read(both, {{"GET", "count"}}).error().is_final());
    EXPECT_FALSE(data.exists("count"));
  }
}

TEST_F(ReadWrite, ReadFindsTheLossOfALease) {
  auto lease = client.acquire<Lease>("lock", unhurried);
  data.del("app:lock");
  EXPECT_EQ(code_of(client.read(lease, {{"GET", "count"}})), Errc::lost);
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.loss(), LossCause::gone);
  EXPECT_EQ(code_of(client.write(lease, {{"INCR", "count"}})), Errc::lost);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(events->kinds(), (Kinds{"write_refused", "lost"}));
}

TEST_F(ReadWrite, TokenWithAnotherFenceIsWithdrawn) {
  const auto lease = client.acquire("lock", {.ttl = 1h, .op_timeout = 20s});
  data.set(meta_key_of("app:lock"), "v1 5 " + lease.token().str() + " 1 host:1");
  EXPECT_EQ(code_of(client.write(lease, {{"INCR", "count"}})), Errc::lost);
  EXPECT_TRUE(eventually([&] { return !data.exists("app:lock"); }, 20s));
}

TEST_F(ReadWrite, MistakesAreRefusedWithAdvice) {
  const auto refusal = [](const Client& of, const auto& holder) {
    return mistake_in([&] { return of.write(holder, {{"INCR", "count"}}); });
  };
  auto lease = client.acquire("lock", unhurried);
  EXPECT_TRUE(contains(refusal(Client(server.unix_url()), lease), "another Client's"));
  EXPECT_TRUE(contains(refusal(client, client.acquire(shared_lease("shared"), unhurried)), "exclusive lease"));
  const Client memory("memory:");
  EXPECT_TRUE(contains(refusal(memory, memory.acquire("lock")), "ClientOptions::store"));

  QuorumServers servers(3);
  const Client quorum(servers.url(), {.quarantine = 0ms});
  EXPECT_TRUE(contains(refusal(quorum, quorum.acquire("lock", unhurried)), "fenced_set"));
  EXPECT_TRUE(contains(mistake_in([&] { return quorum.update("lock", {}, add_one_to_count); }), "fenced_set"));

  const LeaseGuard moved = std::move(lease);
  // NOLINTNEXTLINE(bugprone-use-after-move)
  EXPECT_EQ(code_of(client.write(lease, {{"INCR", "count"}})), Errc::lost);
}

TEST_F(ReadWrite, MissingPermissionIsFinal) {
  data.command({"ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all"});
  const Client restricted("redis://app:secret@127.0.0.1:" + std::to_string(server.port()));
  const auto lease = restricted.acquire<Lease>("lock", unhurried);
  for (const std::string command : {"set", "time", "get", "rpush"}) {
    if (command == "rpush" && data.info("redis_version").starts_with("6.")) continue;
    data.command({"ACL", "SETUSER", "app", "-" + command});
    const Error error = restricted.write(lease, {{"INCR", "count"}, {"RPUSH", "log", "a"}}).error();
    EXPECT_EQ(error.code, Errc::denied) << error.detail;
    data.command({"ACL", "SETUSER", "app", "+@all"});
  }
  EXPECT_FALSE(data.exists("count"));
  EXPECT_TRUE(lease.held());
}

TEST_F(ReadWrite, LargeValuesUseAConnectionOfTheirOwn) {
  const auto lease = client.acquire<Lease>("lock", unhurried);
  const auto open_connections = [&] {
    const std::string clients = data.command({"CLIENT", "LIST"}).text;
    return std::ranges::count(clients, '\n');
  };
  const auto connections = open_connections();
  client.write(lease, {{"SET", "small", std::string(60'000, 'a')}, {"GET", "small"}}).value();
  EXPECT_EQ(open_connections(), connections);

  const std::string large((std::size_t{15} << 20) - 200, 'b');
  data.command({"RPUSH", "jobs", large, "next"});
  EXPECT_TRUE(client.read(lease, {{"LINDEX", "jobs", 0}}).value() == Replies{large});
  EXPECT_EQ(open_connections(), connections + 1);
  EXPECT_TRUE(client.write(lease, {{"LPOP", "jobs"}}).value() == Replies{large});
  EXPECT_TRUE(eventually([&] { return std::ranges::none_of(data.keys(), is_record); }, 20s));
  client.write(lease, {{"SET", "value", large}}).value();
  EXPECT_TRUE(data.get("value") == large);
  EXPECT_EQ(data.command({"LLEN", "jobs"}).integer, 1);
  EXPECT_EQ(open_connections(), connections + 1);
}

TEST_F(ReadWrite, WhatIsTooLargeBreaksNoConnection) {
  const auto lease = client.acquire<Lease>("lock", unhurried);
  const std::string value(std::size_t{15} << 20, 'a');
  EXPECT_TRUE(contains(mistake_in([&] { return client.write(lease, {{"SET", "value", value}}); }), "15 MiB"));
  data.command({"RPUSH", "jobs", value + value});
  const std::string connections = data.info("total_connections_received");
  EXPECT_EQ(code_of(client.read(lease, {{"LINDEX", "jobs", 0}})), Errc::unsupported);
  const Replies popped = client.write(lease, {{"LPOP", "jobs"}}).value();
  EXPECT_THROW((void)popped.at(0).text_or(""), std::system_error);
  EXPECT_FALSE(data.exists("jobs"));
  EXPECT_EQ(data.info("total_connections_received"), connections);
}

TEST_F(ReadWrite, ManyCommandsAndElementsFit) {
  const auto lease = client.acquire("lock", unhurried);
  Commands pushes;
  for (int i = 0; i < 10'000; ++i) pushes.push_back({"RPUSH", "list", i});
  EXPECT_EQ(client.write(lease, pushes).value().at(9'999), 10'000);
  EXPECT_EQ(client.read(lease, {{"LRANGE", "list", 0, -1}}).value().at(0).array().at(9'999), "9999");
}

TEST_F(ReadWrite, DeepestReplyOfAServerFits) {
  const auto lease = client.acquire("lock", unhurried);
  const Commands consume{{"XADD", "stream", "1-1", "field", "value"},
                         {"XGROUP", "CREATE", "stream", "group", 0},
                         {"XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">"}};
  client.write(lease, consume).value();
  EXPECT_FALSE(client.read(lease, {{"XINFO", "STREAM", "stream", "FULL"}}).value().at(0).array().empty());
}

// The connection for large values only reads, so nothing else would ever show that its server has been demoted.
TEST_F(ReadWrite, ReadLeavesAFormerPrimary) {
  RedisServer next;
  FaultProxy balancer(server.url());
  const Client balanced(balancer.url());
  const auto lease = balanced.acquire<Lease>("lock", unhurried);
  const std::string before(100'000, 'a'), after(100'000, 'b');
  data.set("value", before);
  ASSERT_TRUE(balanced.read(lease, {{"GET", "value"}}).value() == Replies{before});
  replace_primary(server, next, "value", [&] { balancer.retarget(next.url()); });
  data.command({"REPLICAOF", "127.0.0.1", std::to_string(free_port())});  // so that it lags
  RawClient(next.url()).set("value", after);
  EXPECT_TRUE(balanced.read(lease, {{"GET", "value"}}).value() == Replies{after});
}

// The former primary still believes to be one, and keeps the connection for large values open.
TEST_F(ReadWrite, LargeValuesFollowTheOtherCommandsToANewPrimary) {
  const RedisServer next;
  FaultProxy balancer(server.url());
  const Client balanced(balancer.url(), {.call_timeout = 20s});
  ASSERT_TRUE(reachable(balanced));
  const std::string clients = data.command({"CLIENT", "LIST"}).text;
  const std::size_t id = clients.rfind("\nid=") + 4;
  const std::string large(100'000, 'a');
  const auto store = [&](const Replies&) -> Commands { return {{"SET", "value", large}}; };
  balanced.update("lock", {}, store, unhurried).value();

  balancer.retarget(next.url());
  ASSERT_EQ(data.command({"CLIENT", "KILL", "ID", clients.substr(id, clients.find(' ', id) - id)}).integer, 1);
  balanced.update("lock", {}, store, unhurried).value();
  EXPECT_TRUE(RawClient(next.url()).exists("value"));
}

TEST_F(ReadWrite, NameOfAUserIsNotTakenForAnError) {
  data.command({"ACL", "SETUSER", "ZOOM", "on", ">secret", "~*", "+@all"});
  const Client restricted("redis://ZOOM:secret@127.0.0.1:" + std::to_string(server.port()));
  const auto lease = restricted.acquire<Lease>("lock", unhurried);
  data.command({"ACL", "SETUSER", "ZOOM", "-set"});
  EXPECT_EQ(code_of(restricted.write(lease, {{"INCR", "count"}})), Errc::denied);
  EXPECT_FALSE(data.exists("count"));
}

using DataInEachTopology = TopologyTest;

TEST_P(DataInEachTopology, ReadsWritesAndUpdates) {
  const Client client(url_);
  const auto add_one = [](const Replies& old) -> Commands { return {{"SET", "{a}count", old[0].integer() + 1}}; };
  {
    const auto lease = client.acquire("lock:{a}", unhurried);
    client.write(lease, {{"SET", "{a}count", 1}}).value();
    EXPECT_EQ(client.read(lease, {{"GET", "{a}count"}}).value(), Replies{"1"});
  }
  client.update("lock:{a}", {{"GET", "{a}count"}}, add_one, unhurried).value();
  client.update(multi_lease("lock:{a}", "more:{a}"), {{"GET", "{a}count"}}, add_one, unhurried).value();
  EXPECT_EQ(client.read(client.acquire("lock:{a}", unhurried), {{"GET", "{a}count"}}).value(), Replies{"3"});
  if (!cluster_) return;
  RawClient owner(cluster_->node(cluster_->owner("a")).unix_url());
  EXPECT_TRUE(eventually([&] { return std::ranges::none_of(owner.keys(), is_record); }, 20s));
  const auto across_slots = [&] { return client.update(multi_lease("a", "b"), {}, add_one); };
  EXPECT_TRUE(contains(mistake_in(across_slots), "hash tag"));
  EXPECT_EQ(code_of(client.update("lock:{}", {}, add_one, unhurried)), Errc::unsupported);
}

INSTANTIATE_TEST_SUITE_P(, DataInEachTopology, ::testing::Values("single", "sentinel", "cluster"));

}  // namespace
}  // namespace redlease
