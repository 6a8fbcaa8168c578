// Tests that a message which is made of several errors has no doubled punctuation, as in "there?. The". The first part
// may end with a question, or with the full stop of a server's own text.
#include <string>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/scripted_server.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST(JoinedMessages, SentenceFollowsOneMark) {
  EXPECT_EQ(detail::with_sentence("nothing was sent", "Wait"), "nothing was sent. Wait");
  EXPECT_EQ(detail::with_sentence("nothing was sent.", "Wait"), "nothing was sent. Wait");
  EXPECT_EQ(detail::with_sentence("is it there?", "Wait"), "is it there? Wait");
  EXPECT_EQ(detail::with_sentence("go away!", "Wait"), "go away! Wait");
}

TEST(JoinedMessages, WaiterWhoseServerDies) {
  RedisServer server;
  RawClient(server.url()).set("job", "another's");
  const Client client(server.url());
  const std::jthread killer([&] {
    std::this_thread::sleep_for(1s);
    server.kill();
  });
  const AcquireResult result = client.try_acquire("job", {.wait = 5s});
  EXPECT_TRUE(contains(result.error().detail, "there? The lease may still be granted")) << result.error().detail;
}

TEST(JoinedMessages, QuorumWhoseLastServerIsDown) {
  const RedisServer first, second;
  const Client client(fmt::format("quorum:{},{},redis://127.0.0.1:1", first.url(), second.url()));
  const AcquireResult result = client.try_acquire("job");
  EXPECT_TRUE(contains(result.error().detail, "there? Try again when the quarantine")) << result.error().detail;
}

// Returns the error of a ping at a server that answers each command, except those of the handshake, with `reply`.
std::string error_of_ping(const std::string& scheme, const std::string& path, const std::string& reply) {
  const ScriptedServer server([&](const ScriptedServer::Command& command) -> std::string {
    if (command[0] == "TIME") return "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n";
    return command[0] == "CLIENT" ? "+OK\r\n" : reply;
  });
  return Client(fmt::format("{}://127.0.0.1:{}{}", scheme, server.port(), path)).ping().error().detail;
}

TEST(JoinedMessages, ServerWhoseTextEndsWithAFullStop) {
  using ::testing::IsSubstring;
  EXPECT_PRED_FORMAT2(IsSubstring, "Not here. The ", error_of_ping("redis", "", "-OOM Not here.\r\n"));
  EXPECT_PRED_FORMAT2(IsSubstring, "Not here. Is it", error_of_ping("redis+sentinel", "/main", "-ERR Not here.\r\n"));
  EXPECT_PRED_FORMAT2(IsSubstring, "Not here. A ", error_of_ping("redis+sentinel", "/main", "-NOPERM Not here.\r\n"));
}

}  // namespace
}  // namespace redlease
