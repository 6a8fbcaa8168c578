// Many requests on their way to one server, and a caller that runs out of memory.
#include "store/redis/pipeline.hpp"

#include <gtest/gtest.h>

#include <array>
#include <new>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "redlease/endpoint.hpp"
#include "redlease/testing/redis_server.hpp"
#include "store/redis/renew_command.hpp"
#include "wire/dialer.hpp"

namespace redlease {
using namespace detail;
namespace {

// Has no memory for one of the answers.
class ShortListener : public Pipeline::Listener {
 public:
  explicit ShortListener(std::uint64_t short_at) : short_at_(short_at) {}

  void answered(const Pipeline::Request& request, Connection&) override {
    if (request.ticket == short_at_) throw std::bad_alloc();
    heard.push_back(request.ticket);
  }
  void again(const Pipeline::Request&) override { FAIL() << "the server knows the text"; }
  void late(const Pipeline::Request& request, const std::shared_ptr<const Error>&) override {
    ADD_FAILURE() << request.ticket << " is late";
  }
  void lost(const Pipeline::Request& request, const std::shared_ptr<const Error>&) override {
    ADD_FAILURE() << request.ticket << " is lost";
  }

  std::vector<std::uint64_t> heard;

 private:
  const std::uint64_t short_at_;
};

void wait(Pipeline& pipeline, const Waker& woken) {
  const auto [line, slow] = pipeline.descriptors();
  std::array polled{pollfd{woken.descriptor(), POLLIN, 0}, line, slow};
  poll_until(polled, deadline_in(Millis(5'000)));
}

TEST(APipeline, ReadsTheOtherAnswersAfterMemoryRanOutForOne) {
  const RedisServer server;
  Dialer dialer(parse_endpoint(server.url()));
  const Waker woken;
  Pipeline pipeline(
      dialer.server(), [&](const Limits& limits) { return dialer.open(limits); }, woken, Pipeline::First::text);
  ShortListener listener(1);
  while (!pipeline.ready(Millis(5'000), listener)) {
    wait(pipeline, woken);
    const auto attempt = pipeline.attempt();
    ASSERT_FALSE(attempt && attempt->error) << attempt->error->detail;
  }
  for (std::uint64_t ticket = 0; ticket < 4; ++ticket) {
    pipeline.add(RenewCommand(Millis(600'000), "job", "mine", Millis(1'000), MetaRefresh::no),
                 {.ticket = ticket, .op_timeout = Millis(5'000), .number = 0, .kind = 0});
  }
  pipeline.flush(LeaseClock::now(), {deadline_in(Millis(5'000)), {}}, listener);
  // All answers arrive before the first is read.
  std::this_thread::sleep_for(Millis(200));
  const std::array input{pollfd{-1, POLLIN, POLLIN}, pollfd{-1, POLLIN, 0}};
  EXPECT_THROW(pipeline.read(input, LeaseClock::now(), listener), std::bad_alloc);
  const std::array no_input{pollfd{-1, POLLIN, 0}, pollfd{-1, POLLIN, 0}};
  pipeline.read(no_input, LeaseClock::now(), listener);
  EXPECT_EQ(listener.heard, (std::vector<std::uint64_t>{0, 2, 3}));
  EXPECT_EQ(pipeline.in_flight(), 0U);
}

// Counts what is lost.
class LosingListener : public Pipeline::Listener {
 public:
  void answered(const Pipeline::Request& request, Connection& connection) override {
    answers.emplace_back(request.ticket, connection.reply().text);
  }
  void again(const Pipeline::Request&) override {}
  void late(const Pipeline::Request&, const std::shared_ptr<const Error>&) override {}
  void lost(const Pipeline::Request&, const std::shared_ptr<const Error>&) override { ++losses; }

  std::vector<std::pair<std::uint64_t, std::string>> answers;
  int losses{0};
};

// A redirected request is added between two flushes, and the connection may end before the second.
TEST(APipeline, ForgetsWhatWasAddedToAConnectionThatIsLostBeforeTheFlush) {
  RedisServer server;
  Dialer dialer(parse_endpoint(server.url()));
  const Waker woken;
  Pipeline pipeline(
      dialer.server(), [&](const Limits& limits) { return dialer.open(limits); }, woken);
  LosingListener listener;
  const auto connect = [&] {
    while (!pipeline.ready(Millis(5'000), listener)) {
      wait(pipeline, woken);
      const auto attempt = pipeline.attempt();
      if (attempt && attempt->error) throw std::runtime_error(attempt->error->detail);
    }
  };
  const auto flush = [&] { pipeline.flush(LeaseClock::now(), {deadline_in(Millis(5'000)), {}}, listener); };
  const auto add = [&](std::uint64_t ticket, std::string_view text) {
    std::string frame;
    append_command(frame, {"ECHO", text});
    pipeline.add(frame, {.ticket = ticket, .op_timeout = Millis(5'000), .number = 0, .kind = 0});
  };
  const auto read_until = [&](auto enough) {
    const std::array input{pollfd{-1, POLLIN, POLLIN}, pollfd{-1, POLLIN, 0}};
    for (const Deadline end = deadline_in(Millis(5'000)); !enough() && LeaseClock::now() < end;) {
      wait(pipeline, woken);
      pipeline.read(input, LeaseClock::now(), listener);
    }
  };
  connect();
  server.pause();
  add(1, "sent");
  flush();
  add(2, "added");
  server.kill();
  read_until([&] { return listener.losses > 0; });
  EXPECT_EQ(listener.losses, 2);
  server.restart();
  connect();
  add(3, "afterwards");
  flush();
  read_until([&] { return !listener.answers.empty(); });
  EXPECT_EQ(listener.answers, (std::vector<std::pair<std::uint64_t, std::string>>{{3, "afterwards"}}));
}

}  // namespace
}  // namespace redlease
