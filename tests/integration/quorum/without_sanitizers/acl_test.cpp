// Tests the ACL rule that docs/quorum.md recommends. It must allow everything that leases at a quorum need, and each
// command that it allows must really be needed.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <future>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "framework/servers/past_quarantine.hpp"
#include "redlease/redlease.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

std::vector<std::string> documented_rule() {
  std::ifstream page(REDLEASE_SOURCE_DIR "/docs/quorum.md");
  for (std::string line; std::getline(page, line);) {
    if (!line.starts_with("ACL SETUSER billing on ")) continue;
    std::istringstream words(line);
    return {std::istream_iterator<std::string>(words), {}};
  }
  throw std::runtime_error("docs/quorum.md has no rule");
}

class QuorumAcl : public ::testing::Test {
 protected:
  QuorumServers servers{servers_past_quarantine(3)};

  RawClient raw(std::size_t server) { return RawClient(servers[server].unix_url()); }
  void make_user(std::vector<std::string> rule) {
    // Redis 6.0 has no ACL rules for channels, so for that version we remove them from the rule.
    const bool knows_channels = raw(0).command({"ACL", "SETUSER", "channels", "&*"}).text == "OK";
    if (!knows_channels) {
      std::erase_if(rule, [](const std::string& word) { return word == "resetchannels" || word.starts_with('&'); });
    }
    for (std::size_t i = 0; i < servers.size(); ++i) {
      raw(i).command({"ACL", "DELUSER", "billing"});
      raw(i).command({"SCRIPT", "FLUSH"});
      raw(i).command({"FLUSHALL"});
      ASSERT_EQ(raw(i).command(rule).text, "OK");
      raw(i).command({"ACL", "LOG", "RESET"});
    }
  }
  std::string refused() {
    std::string all;
    for (std::size_t i = 0; i < servers.size(); ++i) {
      const RawReply log = raw(i).command({"ACL", "LOG"});
      if (!log.elements.empty()) all += to_string(log);
    }
    return all;
  }
  std::size_t listening(const std::string& key) {
    std::size_t all = 0;
    for (std::size_t i = 0; i < servers.size(); ++i) {
      const RawReply reply = raw(i).command({"PUBSUB", "NUMSUB", "redlease:notify:free:" + key});
      all += static_cast<std::size_t>(reply.elements.at(1).integer);
    }
    return all;
  }

  // Uses each feature of a quorum as the restricted user. Returns false if any of the calls fails.
  bool use_everything() {
    std::string url = "quorum:";
    for (std::size_t i = 0; i < servers.size(); ++i) {
      url += (i == 0 ? "unix://billing:password@" : ",unix://billing:password@") + servers[i].socket_path();
    }
    Client client(url, {.key_prefix = "billing:"});
    auto first = client.try_acquire<Lease>("a", {.op_timeout = 10s}).lease();
    if (!first) return false;
    auto next = std::async(std::launch::async,
                           [&] { return client.try_acquire<Lease>("a", {.wait = 10s, .op_timeout = 10s}).lease(); });
    while (listening("billing:a") == 0 && refused().empty()) std::this_thread::sleep_for(1ms);
    bool succeeded = client.inspect("a").has_value();
    succeeded = client.ping().has_value() && succeeded;
    succeeded = first->renew() == RenewOutcome::renewed && succeeded;
    succeeded = first->release() == ReleaseOutcome::released && succeeded;
    auto second = next.get();
    if (!second) return false;
    Lease adopted = client.adopt("a", second->token(), {.op_timeout = 10s});
    succeeded = adopted.renew() == RenewOutcome::renewed && succeeded;
    adopted.abandon();
    succeeded = client.break_lease("a").has_value() && succeeded;
    // We release one lease long before its min_hold is over, and one after its min_hold.
    for (const Millis min_hold : {500ms, 10ms}) {
      auto brief = client.try_acquire<Lease>("b", {.wait = 10s, .op_timeout = 10s, .min_hold = min_hold}).lease();
      if (!brief) return false;
      if (min_hold == 10ms) std::this_thread::sleep_for(2 * min_hold);
      succeeded = brief->release() == ReleaseOutcome::released && succeeded;
    }
    return succeeded;
  }
};

TEST_F(QuorumAcl, TheDocumentedRuleIsEnoughAndTheAclLogStaysEmpty) {
  make_user(documented_rule());
  EXPECT_TRUE(use_everything());
  EXPECT_EQ(refused(), "");
}

TEST_F(QuorumAcl, EachCommandOfTheRuleIsUsed) {
  const std::vector<std::string> rule = documented_rule();
  std::size_t tried = 0;
  for (const std::string& word : rule) {
    if (!word.starts_with('+')) continue;
    std::vector<std::string> others;
    std::ranges::copy_if(rule, std::back_inserter(others), [&](const std::string& other) { return other != word; });
    make_user(others);
    use_everything();
    EXPECT_NE(refused(), "") << word << " is not needed";
    ++tried;
  }
  EXPECT_GE(tried, 10U);
}

}  // namespace
}  // namespace redlease
