// Parts of the library that go on, or leave everything as it was, when memory is short.
#include <array>
#include <memory>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "base/nap.hpp"
#include "lease/promise_support.hpp"
#include "short_memory.hpp"
#include "store/redis/pipeline.hpp"
#include "support/sockets.hpp"
#include "support/stub_cluster_member.hpp"
#include "wire/cluster_member.hpp"
#include "wire/dialer.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

TEST(ShortMemory, KeepsNobodyAwake) {
  const std::stop_source stop;
  ShortMemory memory(ShortMemory::For::this_thread, 1, 1min);
  nap({deadline_in(1ms), stop.get_token()});
  memory.end();
  EXPECT_EQ(memory.seen(), 0);
}

TEST(ShortMemory, EndsNoThreadThatAsksASentinel) {
  Client client("redis+sentinel://127.0.0.1:" + std::to_string(free_port()) + "/primary");
  const ShortMemory memory(ShortMemory::For::the_library, 1, 1min);
  EXPECT_EQ(client.try_acquire("job", limited(300ms)).outcome(), AcquireOutcome::unavailable);
  const int once = memory.seen();
  EXPECT_TRUE(eventually([&] { return memory.seen() >= once + 3; })) << "it does not ask again";
}

TEST(ShortMemory, ForAThreadThatAsksAClusterEndsNothing) {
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

// A node that is asked for keys whose slot is still moving to it.
struct Echoes final : Pipeline::Listener {
  void answered(const Pipeline::Request& of, Connection& by) override { all.emplace_back(of.ticket, by.reply().text); }
  void again(const Pipeline::Request&) override {}
  void late(const Pipeline::Request&, const std::shared_ptr<const Error>&) override {}
  void lost(const Pipeline::Request&, const std::shared_ptr<const Error>&) override {}
  std::vector<std::pair<std::uint64_t, std::string>> all;
};

TEST(ShortMemory, ForOneRequestShiftsNoAnswerToAnother) {
  const RedisServer server;
  StubClusterMember node;
  Dialer dialer(parse_endpoint(server.url()));
  dialer.join(node, Asking::yes);
  const Waker woken;
  Pipeline pipeline(
      dialer.server(), [&](const Limits& limits) { return dialer.open(limits); }, woken);
  Echoes heard;
  ASSERT_TRUE(eventually([&] { return pipeline.attempt(), pipeline.ready(5s, heard); }));
  const auto add = [&](std::uint64_t ticket, const std::string& frame) {
    pipeline.add(frame, {.ticket = ticket, .op_timeout = 60s, .number = 0, .kind = 0});
  };
  const auto flush = [&] { pipeline.flush(LeaseClock::now(), {deadline_in(5s), {}}, heard); };
  std::string first, before, failing, behind;
  append_command(first, {"ECHO", std::string(1'000, 'x')});
  append_command(before, {"ECHO", "before"});
  append_command(failing, {"ECHO", std::string(10'000, 'x')});
  append_command(behind, {"ECHO", "behind"});
  add(0, first);  // from then on there is room for a short request, and for the ASKING before the one that fails
  flush();
  add(1, before);
  {
    const ShortMemory memory(ShortMemory::For::this_thread, 1, 1min);
    EXPECT_THROW(add(2, failing), std::bad_alloc);
  }
  add(3, behind);
  flush();
  const std::array input{pollfd{-1, POLLIN, POLLIN}, pollfd{-1, POLLIN, 0}};
  ASSERT_TRUE(eventually([&] { return pipeline.read(input, LeaseClock::now(), heard), heard.all.size() == 3; }));
  EXPECT_EQ(heard.all[1], std::pair(std::uint64_t{1}, std::string("before")));
  EXPECT_EQ(heard.all[2], std::pair(std::uint64_t{3}, std::string("behind")));
}

}  // namespace
}  // namespace redlease
