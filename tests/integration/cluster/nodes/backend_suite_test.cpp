// Runs the common backend test suite on a real cluster, both as the default user and as a user who has only the
// documented ACL rules.
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "framework/backend_suite/backend_suite.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/test_cluster.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease {
namespace {

TestCluster& shared_cluster() {
  static TestCluster cluster;
  return cluster;
}

struct OnACluster : RealTimeEnv {
  OnACluster() : RealTimeEnv(shared_cluster().url()) {}
  static bool takes(std::string_view key) { return detail::fits_one_slot(key); }
};

using Words = std::vector<std::string>;

Words words(const std::string& text) {
  std::istringstream in(text);
  return {std::istream_iterator<std::string>(in), {}};
}

// Returns the two ACL SETUSER commands that the documentation prescribes: the one in docs/acl.md, and one with the
// extra rules in docs/cluster.md. `channels` says whether the server supports ACL rules for channels.
std::vector<Words> documented_commands(bool channels) {
  std::vector<Words> commands;
  std::ifstream acl(REDLEASE_SOURCE_DIR "/docs/acl.md"), cluster(REDLEASE_SOURCE_DIR "/docs/cluster.md");
  for (std::string line; std::getline(acl, line);) {
    const bool whole = line.starts_with("ACL SETUSER billing on ");
    if (whole && (line.find(" &") != line.npos) != channels) continue;
    if (line.starts_with("ACL SETUSER billing ")) commands.push_back(words(line));
  }
  const std::string before = "- **Permissions**: add `";
  for (std::string line; std::getline(cluster, line);) {
    if (!line.starts_with(before)) continue;
    line = line.substr(before.size());
    commands.push_back(words("ACL SETUSER billing " + line.substr(0, line.find('`'))));
  }
  if (commands.size() != 2) throw std::runtime_error("the rules are no longer where they were in the pages");
  return commands;
}

void make_documented_user() {
  for (std::size_t i = 0; i < shared_cluster().size(); ++i) {
    RawClient node(shared_cluster().node(i).unix_url());
    // Redis 6.0 has no ACL rules for channels, and refuses this command.
    const bool channels = node.command({"ACL", "SETUSER", "channels", "&*"}).text == "OK";
    for (const Words& command : documented_commands(channels)) {
      if (node.command(command).text != "OK") throw std::runtime_error("a node refuses a rule of the pages");
    }
    // Servers before Redis 7.0 have no shard channels and refuse this rule, so the reply is ignored.
    node.command({"ACL", "SETUSER", "billing", "+spublish", "+ssubscribe", "+sunsubscribe"});
    node.command({"ACL", "LOG", "RESET"});
  }
}

// Runs the suite as a user who has exactly the ACL rules of docs/acl.md and docs/cluster.md.
struct AsDocumentedUser : RealTimeEnv {
  AsDocumentedUser() : RealTimeEnv(url_with_login()) {}
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): the suite is a template
  std::string key() { return "billing:" + RealTimeEnv::key(); }
  static bool takes(std::string_view key) { return key.starts_with("billing:") && detail::fits_one_slot(key); }
  static std::string url_with_login() {
    static const bool made = (make_documented_user(), true);
    (void)made;
    std::string url = shared_cluster().url();
    return url.insert(url.find("//") + 2, "billing:password@");
  }
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(Cluster, BackendSuite, OnACluster);
INSTANTIATE_TYPED_TEST_SUITE_P(ClusterWithTheDocumentedRules, BackendSuite, AsDocumentedUser);

namespace {

// This test runs after the suite above, and checks that the nodes have logged no denied command during it.
TEST(ClusterWithTheDocumentedRules, DocumentedAclDeniesNoCommand) {
  (void)AsDocumentedUser::url_with_login();
  for (std::size_t i = 0; i < shared_cluster().size(); ++i) {
    const RawReply log = RawClient(shared_cluster().node(i).unix_url()).command({"ACL", "LOG"});
    EXPECT_TRUE(log.elements.empty()) << to_string(log);
  }
}

}  // namespace
}  // namespace redlease
