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

TestCluster& served() {
  static TestCluster cluster;
  return cluster;
}

struct OnACluster : RealTimeEnv {
  OnACluster() : RealTimeEnv(served().url()) {}
  static bool takes(std::string_view key) { return detail::fits_one_slot(key); }
};

using Words = std::vector<std::string>;

Words words(const std::string& text) {
  std::istringstream in(text);
  return {std::istream_iterator<std::string>(in), {}};
}

// What the pages tell an operator to type, and the rules that a cluster needs besides.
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
  for (std::size_t i = 0; i < served().size(); ++i) {
    RawClient node(served().node(i).unix_url());
    const bool channels = node.command({"ACL", "SETUSER", "channels", "&*"}).text == "OK";  // not Redis 6.0
    for (const Words& command : documented_commands(channels)) {
      if (node.command(command).text != "OK") throw std::runtime_error("a node refuses a rule of the pages");
    }
    node.command({"ACL", "SETUSER", "billing", "+spublish", "+ssubscribe", "+sunsubscribe"});  // refused before 7.0
    node.command({"ACL", "LOG", "RESET"});
  }
}

// As a user with exactly the rules of docs/acl.md and docs/cluster.md.
struct AsDocumentedUser : RealTimeEnv {
  AsDocumentedUser() : RealTimeEnv(url_with_login()) {}
  std::string key() { return "billing:" + RealTimeEnv::key(); }
  static bool takes(std::string_view key) { return key.starts_with("billing:") && detail::fits_one_slot(key); }
  static std::string url_with_login() {
    static const bool made = (make_documented_user(), true);
    (void)made;
    std::string url = served().url();
    return url.insert(url.find("//") + 2, "billing:password@");
  }
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(Cluster, BackendSuite, OnACluster);
INSTANTIATE_TYPED_TEST_SUITE_P(ClusterWithTheDocumentedRules, BackendSuite, AsDocumentedUser);

namespace {

// Behind the suite.
TEST(ClusterWithTheDocumentedRules, DocumentedAclDeniesNoCommand) {
  (void)AsDocumentedUser::url_with_login();
  for (std::size_t i = 0; i < served().size(); ++i) {
    const RawReply log = RawClient(served().node(i).unix_url()).command({"ACL", "LOG"});
    EXPECT_TRUE(log.elements.empty()) << to_string(log);
  }
}

}  // namespace
}  // namespace redlease
