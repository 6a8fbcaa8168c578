// Parts of the library that go on, or leave everything as it was, when memory is short.
#include <memory>
#include <new>
#include <string>
#include <vector>

#include "lease/promise_support.hpp"
#include "short_memory.hpp"
#include "support/sockets.hpp"
#include "wire/dialer.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

TEST(OutOfMemoryHandling, SentinelDiscoveryThreadSurvivesOutOfMemory) {
  Client client("redis+sentinel://127.0.0.1:" + std::to_string(free_port()) + "/primary");
  const ShortMemory memory(ShortMemory::For::the_library, 1, 1min);
  EXPECT_EQ(client.try_acquire("job", limited(300ms)).outcome(), AcquireOutcome::unavailable);
  const int once = memory.seen();
  EXPECT_TRUE(eventually([&] { return memory.seen() >= once + 3; })) << "it does not ask again";
}

TEST(OutOfMemoryHandling, ClusterDiscoverySurvivesOutOfMemory) {
  const std::string url = "redis+cluster://127.0.0.1:" + std::to_string(free_port());
  bool came = true;
  for (int first = 1; came; ++first) {
    Client client(url);
    ShortMemory memory(ShortMemory::For::this_thread, first, 1min);
    try {
      (void)client.try_acquire("job");
    } catch (const std::bad_alloc&) {
      // It says what is the matter.
    }
    memory.end();
    came = memory.came();
  }
}

Task<std::string> echo_after_failed_request(Dialer& dialer) {
  const Limits limits{deadline_in(30s), {}};
  const Opened opened = co_await dialer.open(limits);
  Connection& connection = *opened.value();
  const auto half_encoded = [](Encoder& out) {
    out.command({"ECHO", "failed"});
    throw std::bad_alloc();
  };
  EXPECT_FALSE(connection.post(half_encoded, limits.deadline));
  const auto echo = [](Encoder& out) { out.command({"ECHO", "next"}); };
  const Result<std::vector<Reply>> replies = co_await connection.call(echo, limits);
  co_return std::string(replies.value().at(0).text);
}

TEST(OutOfMemoryHandling, FailedAllocationDoesNotMismatchReplies) {
  const RedisServer server;
  Loop loop("test");
  Dialer dialer(loop, parse_endpoint(server.url()));
  EXPECT_EQ(loop.run([&] { return echo_after_failed_request(dialer); }), "next");
}

}  // namespace
}  // namespace redlease
