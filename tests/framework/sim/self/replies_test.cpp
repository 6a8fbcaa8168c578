// Compares the replies of the simulated Redis with those of real servers, in states that random_requests_test.cpp does
// not reach, such as loading, replication, a cluster and a sentinel.
#include <gtest/gtest.h>
#include <sys/socket.h>

#include "framework/servers/cluster_node.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/route/cluster/slots.hpp"
#include "redlease/testing/redis_server.hpp"
#include "standalone.hpp"

namespace redlease::sim {
namespace {

std::vector<std::string> split(std::string_view line) {
  std::vector<std::string> words;
  while (!line.empty()) words.emplace_back(detail::take_word(line));
  return words;
}

std::string comparable(const RawReply& reply) {
  const std::string word = reply.text.substr(0, reply.text.find(' '));
  return reply.kind != RawReply::Kind::error || word == "MOVED" || word == "ASK" ? to_string(reply) : word;
}

// A real server and a simulated one, with a connection to each.
struct ServerPair {
  explicit ServerPair(const RedisServerOptions& options = {}) : server(options) {}

  RawReply real(const std::string& line) { return client.command(split(line)); }
  RawReply simulated(const std::string& line) { return receive(raw_command(split(line))); }
  RawReply receive(std::string_view request = "") {
    reader.feed(standalone.request(id, request));
    return reader.next().value();
  }
  void expect_same(std::initializer_list<const char*> lines) {
    for (const char* const line : lines) EXPECT_EQ(comparable(simulated(line)), comparable(real(line))) << line;
  }
  void expect_same_info(std::initializer_list<std::string> names) {
    for (const std::string& name : names) {
      EXPECT_NE(simulated("INFO").text.find("\n" + name + ":" + client.info(name) + "\r"), std::string::npos) << name;
    }
  }
  void reconnect() {
    client = RawClient(server.unix_url());
    standalone.redis.on_disconnect(id++);
  }

  RedisServer server;
  RawClient client{server.unix_url()};
  Standalone standalone;
  ClientId id{1};
  RawReader reader;
};

constexpr const char* writing_script = "EVAL return(redis.pcall('SET',KEYS[1],2^50)) 1 key";

TEST(SimulatedReplies, ScriptCacheAndSubscriptions) {
  const char* const by_sha = "EVALSHA 8a953cdfa534649582859ab3c3909d0537a6a646 0";
  ServerPair pair;
  pair.expect_same({by_sha, "EVAL return{1.5,true,false} 0", by_sha, "SCRIPT FLUSH", by_sha,
                    "SCRIPT LOAD return{1.5,true,false}", by_sha, "EVAL x=1 0", writing_script, "GET key", "GET",
                    "NONE"});
  pair.expect_same({"GETRANGE key 0 3", "GETRANGE key 2 99", "GETRANGE key 50 99", "GETRANGE missing 0 3"});
  pair.expect_same({"CLUSTER SLOTS", "ASKING", "SENTINEL MYID", "CLIENT SETNAME a", "CLIENT KILL TYPE pubsub",
                    "CLIENT PAUSE 1", "ECHO a", "PING", "PUBSUB CHANNELS"});
  pair.expect_same(
      {"SUBSCRIBE a", "SUBSCRIBE b", "PING", "GET a", "UNSUBSCRIBE c", "UNSUBSCRIBE a", "UNSUBSCRIBE b", "PING"});
}

TEST(SimulatedReplies, StrayLineIsAnsweredAsAnInlineCommand) {
  ServerPair pair;
  const TestFd socket = connect_to(pair.server.unix_url());
  for (const char* const line : {"next job\n", "\nPING\r\n"}) {
    send_all(socket, line);
    std::string reply(256, '\0');
    const ssize_t size = ::recv(socket.get(), reply.data(), reply.size(), 0);
    ASSERT_GT(size, 0);
    EXPECT_EQ(pair.standalone.request(pair.id, line), reply.substr(0, static_cast<std::size_t>(size)));
  }
}

TEST(SimulatedReplies, Logins) {
  ServerPair pair;
  pair.expect_same({"AUTH a", "CONFIG SET requirepass a", "PING", "ACL SETUSER app on >b ~* resetchannels +@all -get"});
  pair.reconnect();
  pair.expect_same({"PING", "DEL 1 2 3 4 5 6 7 8 9 10"});
  pair.reconnect();
  pair.expect_same({"AUTH b", "AUTH app b", "GET key", "SUBSCRIBE a", "ACL SETUSER app resetpass >c", "AUTH app b",
                    "PING", "AUTH a", "ACL DELUSER app", "AUTH app c"});
}

TEST(SimulatedReplies, Replication) {
  ServerPair pair;
  pair.expect_same({"WAIT 1 1", "CONFIG SET min-replicas-to-write 1", writing_script, "DEL key", "GET key",
                    "REPLICAOF 127.0.0.1 1", writing_script, "DEL key", "GET key", "PUBLISH a b", "WAIT 1 1"});
  pair.expect_same_info({"role", "master_host", "master_port", "master_link_status"});
  EXPECT_EQ(pair.simulated("ROLE").elements.at(0).text, pair.real("ROLE").elements.at(0).text);
  pair.expect_same({"REPLICAOF NO ONE", "CONFIG SET min-replicas-to-write 0", writing_script});
}

TEST(SimulatedReplies, Loading) {
  ServerPair pair(
      {.config = {"key-load-delay 10000", "loading-process-events-interval-bytes 1024", "rdbcompression no"}});
  pair.client.command({"EVAL", "for i = 1, 10000 do redis.call('SET', i, string.rep('x', 1024)) end", "0"});
  pair.server.restart_with_data(RedisServer::Await::answer);
  pair.standalone.redis.set_loading(true);
  pair.reconnect();
  pair.expect_same_info({"loading"});
  for (const char* const line : {"TIME", "ROLE"}) EXPECT_EQ(pair.simulated(line).kind, pair.real(line).kind) << line;
  pair.expect_same({"PING", "CLIENT SETNAME a", "AUTH a b", "CONFIG GET appendfsync", writing_script, "EVALSHA 0 0",
                    "WAIT 0 1", "SUBSCRIBE a"});
}

TEST(SimulatedReplies, ClusterRedirectsWhileSlotMoves) {
  const std::string bus_port = std::to_string(free_port());
  ServerPair source({.config = cluster_node({"cluster-announce-ip 127.0.0.1", "cluster-port " + bus_port})});
  ServerPair target({.config = cluster_node({"cluster-port " + std::to_string(free_port())})});
  const Peer from{"127.0.0.1", source.server.port(), source.real("CLUSTER MYID").text};
  const Peer to{"127.0.0.1", target.server.port(), target.real("CLUSTER MYID").text};
  ClusterView view{.shards = {{from}, {to}}, .ranges = {{0, 0}, {16'000, 1}}, .down = true};
  const auto expect_same_routing = [&] {
    for (ServerPair* const node : {&source, &target}) {
      view.my_id = node == &source ? from.id : to.id;
      node->standalone.redis.set_view(view);
      for (const char* const line : {"GET {a}1", "GET b", "EVAL return 0", "EVAL return 1 {a}2",
                                     "EVAL return 2 {a}1 {a}2", "EVALSHA 0 2 {a}1 {a}3"}) {
        node->expect_same({"ASKING", line, line, "ASKING", "PING", line});
      }
    }
  };
  expect_same_routing();

  source.real("CLUSTER ADDSLOTSRANGE 0 15999");
  target.real("CLUSTER ADDSLOTSRANGE 16000 16383");
  target.real("CLUSTER MEET 127.0.0.1 " + std::to_string(from.port) + " " + bus_port);
  for (ServerPair* const node : {&source, &target}) {
    const auto is_up = [&] { return node->real("CLUSTER INFO").text.find("cluster_state:ok") != std::string::npos; };
    ASSERT_TRUE(eventually(is_up, Millis(60'000)));
  }
  view.down = false;
  expect_same_routing();
  RawReply slots = source.real("CLUSTER SLOTS");
  // The simulated server leaves out a node's optional metadata, so remove it from the real reply.
  for (RawReply& range : slots.elements) range.elements.at(2).elements.resize(3);
  EXPECT_EQ(to_string(source.simulated("CLUSTER SLOTS")), to_string(slots));
  source.expect_same({"EVAL return 2 a b", "SET {a}1 x", "SET {a}2 x"});

  view.migration = {detail::slot_of("a"), 1};
  const std::string set_slot = "CLUSTER SETSLOT " + std::to_string(view.migration->slot);
  ASSERT_EQ(target.real(set_slot + " IMPORTING " + from.id).text, "OK");
  ASSERT_EQ(source.real(set_slot + " MIGRATING " + to.id).text, "OK");
  expect_same_routing();
  for (const std::string key : {"{a}1", "{a}2"}) {
    // The script deletes the key and then sets it again. The source of the migration refuses the SET, because the key
    // is no longer there. The target accepts it after ASKING.
    const std::string recreate = "EVAL redis.call('DEL',KEYS[1])return{redis.pcall('SET',KEYS[1],'x').err} 1 " + key;
    source.expect_same({recreate.c_str(), ("GET " + key).c_str()});
    target.expect_same({"ASKING", recreate.c_str(), "ASKING", ("GET " + key).c_str()});
    expect_same_routing();
  }
}

TEST(SimulatedReplies, SentinelReportsPrimaryAndFailover) {
  const RedisServer primary;
  ServerPair pair({.config = {"sentinel monitor mymaster 127.0.0.1 " + std::to_string(primary.port()) + " 2"},
                   .arguments = {"--sentinel"}});
  SentinelView view{.my_id = pair.real("SENTINEL MYID").text,
                    .primary = {"127.0.0.1", primary.port(), RawClient(primary.url()).info("run_id")}};
  pair.standalone.redis.set_view(view);
  const std::vector<RawReply> fields = pair.simulated("SENTINEL MASTER mymaster").elements;
  for (std::size_t i = 0; i < fields.size(); i += 2) {
    const std::string field = fields[i].text + ", " + fields[i + 1].text + ",";
    const auto agrees = [&] { return to_string(pair.real("SENTINEL MASTER mymaster")).find(field) != field.npos; };
    EXPECT_TRUE(eventually(agrees, Millis(60'000))) << field;
  }
  pair.expect_same({"SENTINEL MYID", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster",
                    "SENTINEL GET-MASTER-ADDR-BY-NAME other", "SENTINEL MASTER other", "TIME", "PING",
                    "CLIENT SETNAME a", writing_script, "SUBSCRIBE +switch-master"});

  // Imitate a failover by publishing the message with which another sentinel announces a new primary in a later epoch.
  const std::string hello = "127.0.0.1,1," + std::string(40, 'a') + ",1,mymaster,127.0.0.1,2,1";
  RawClient(pair.server.url()).command({"PUBLISH", "__sentinel__:hello", hello});
  view.primary.port = 2;
  pair.standalone.redis.set_view(view);
  EXPECT_EQ(to_string(pair.receive()), to_string(pair.client.receive()));
}

}  // namespace
}  // namespace redlease::sim
