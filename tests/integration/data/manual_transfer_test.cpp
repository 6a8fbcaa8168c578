// Runs the transfer of docs/protecting-data.md, unchanged, at one server, under Sentinel and at a cluster with TLS.
#include <gtest/gtest.h>

#include <future>
#include <stdexcept>
#include <string>
#include <utility>

#include "../../../examples/with_googletest/bank.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/servers/sentinel_group.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/test_kit.hpp"

namespace redlease {
namespace {

// The names of its accounts and its ids begin with `tag`.
class ManualBank {
 public:
  ManualBank(const Client& client, std::string tag) : client_(client), tag_(std::move(tag)) {}

  void check_transfers() const {
    run({{"MSET", balance_key("a"), 100, balance_key("b"), 100}});
    EXPECT_TRUE(move("first", "a", "b", 70));
    EXPECT_TRUE(move("first", "a", "b", 70));
    EXPECT_THROW(move("first", "a", "b", 5), std::invalid_argument);
    EXPECT_FALSE(move("second", "a", "b", 70));
    EXPECT_EQ(balances(), "30 170");

    const auto repeat = [this](const std::string& from, const std::string& to, int amount) {
      for (int i = 0; i < 10; ++i) EXPECT_TRUE(move(from + std::to_string(i), from, to, amount));
    };
    auto forth = std::async(std::launch::async, repeat, "a", "b", 1);
    repeat("b", "a", 3);
    forth.get();
    EXPECT_EQ(balances(), "50 150");
  }

  // Continues check_transfers() after the data has moved to another server.
  void check_that_ids_are_kept() const {
    EXPECT_TRUE(move("first", "a", "b", 70));
    EXPECT_TRUE(move("third", "a", "b", 50));
    EXPECT_EQ(balances(), "0 200");
  }

 private:
  bool move(const std::string& id, const std::string& from, const std::string& to, int amount) const {
    return ::transfer(client_, tag_ + id, tag_ + from, tag_ + to, amount);
  }
  std::string balance_key(const std::string& account) const { return "balance:" + tag_ + account; }
  Replies run(const Commands& commands) const {
    return client_.write(client_.acquire("lock:" + tag_ + "test", {.wait = 30s}), commands).value();
  }
  std::string balances() const {
    const Replies both = run({{"GET", balance_key("a")}, {"GET", balance_key("b")}});
    return both[0].text() + " " + both[1].text();
  }

  Client client_;
  std::string tag_;
};

TEST(ManualTransfer, RunsAtOneServer) {
  const RedisServer server;
  ManualBank(Client(server.url()), "").check_transfers();
}

TEST(ManualTransfer, RunsUnderSentinel) {
  const SentinelGroup group(/*replicas=*/1);
  ManualBank(Client(group.url(), {.acks = 1}), "").check_transfers();
}

TEST(ManualTransfer, RunsAtATlsClusterIfItsKeysShareAHashTag) {
  const TempDir dir;
  const TestCertificate certificate(dir.path() + "/node", {.name = "localhost", .san = "IP:127.0.0.1"});
  TestCluster cluster(3, /*replicas=*/false, &certificate, {"cluster-node-timeout 60000"});
  const Client client(cluster.url(), {.tls = {.ca_file = certificate.cert_file}});
  const ManualBank bank(client, "{bank}");
  bank.check_transfers();

  cluster.move("{bank}", (cluster.owner("{bank}") + 1) % cluster.size());
  bank.check_that_ids_are_kept();

  EXPECT_THROW(::transfer(client, "untagged", "{bank}b", "{bank}a", 1), std::invalid_argument);
}

}  // namespace
}  // namespace redlease
