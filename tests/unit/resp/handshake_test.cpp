// Tests Handshake, which produces the first commands of a new connection and interprets their replies. The tests pass
// the bytes and replies by hand, without a connection.
#include "redlease/detail/resp/handshake.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/server_config.hpp"

namespace redlease {
using namespace detail;
namespace {

constexpr std::string_view ping = "*1\r\n$4\r\nPING\r\n";
constexpr std::string_view auth = "*3\r\n$4\r\nAUTH\r\n$4\r\nuser\r\n$6\r\nsecret\r\n";
constexpr std::string_view select_3 = "*2\r\n$6\r\nSELECT\r\n$1\r\n3\r\n";
constexpr std::string_view name = "*3\r\n$6\r\nCLIENT\r\n$7\r\nSETNAME\r\n$1\r\nn\r\n";
constexpr std::string_view ask_time = "*1\r\n$4\r\nTIME\r\n";

ServerConfig server(const std::string& url = "redis://user:secret@h/3") {
  ServerConfig to = parse_server(url);
  to.client_name = "n";
  return to;
}

Reply reply(Reply::Kind kind, std::string text) {
  Reply said;
  said.kind = kind;
  said.text = std::move(text);
  return said;
}
const Reply ok = reply(Reply::Kind::status, "OK");
Reply error(std::string text) { return reply(Reply::Kind::error, std::move(text)); }

std::string next(Handshake& handshake, std::size_t replies) {
  std::string frame;
  EXPECT_EQ(handshake.append_next(frame), replies);
  return frame;
}

std::string all(std::initializer_list<std::string_view> parts) {
  std::string text;
  for (const auto part : parts) text += part;
  return text;
}

const Error closed{Errc::connection_closed, "closed"};

TEST(Handshake, HandshakeIsOneWriteAndEndsAfterLastReply) {
  const ServerConfig to = server();
  Handshake handshake(to);
  EXPECT_EQ(next(handshake, 4), all({auth, select_3, name, ask_time}));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(handshake.on_reply(ok));
  EXPECT_TRUE(handshake.on_reply(ok)) << "tells the time";
  EXPECT_EQ(next(handshake, 0), "");
  EXPECT_FALSE(handshake.refusal());
}

TEST(Handshake, SequentialHandshakeWaitsForEachReply) {
  const ServerConfig to = server();
  Handshake handshake(to, false, Handshake::Pace::one_by_one);
  for (const std::string_view each : {ping, auth, select_3, name, ask_time}) {
    EXPECT_EQ(next(handshake, 1), each);
    EXPECT_EQ(handshake.on_reply(ok), each == ask_time);
  }
  EXPECT_EQ(next(handshake, 0), "");
}

TEST(Handshake, PlainHandshakeOmitsOptionalCommands) {
  const ServerConfig to = server();
  Handshake handshake(to, true);
  EXPECT_EQ(next(handshake, 3), all({ping, auth, select_3}));
}

TEST(Handshake, RefusedAuthOrSelectIsFatalButNameOrTimeIsNot) {
  const ServerConfig to = server();
  for (std::size_t refused = 0; refused < 4; ++refused) {
    Handshake handshake(to);
    (void)next(handshake, 4);
    for (std::size_t i = 0; i < 4; ++i) handshake.on_reply(i == refused ? error("NOPERM no") : ok);
    (void)next(handshake, 0);
    EXPECT_EQ(handshake.refusal().has_value(), refused < 2) << refused;
  }
}

TEST(Handshake, HandshakeSendsOnePingIfAllRepliesAreErrors) {
  const ServerConfig to = server("redis://h");
  Handshake handshake(to);
  (void)next(handshake, 2);
  handshake.on_reply(error("ERR no server is up"));
  handshake.on_reply(error("ERR unknown command 'TIME'"));
  EXPECT_EQ(next(handshake, 1), ping);
  handshake.on_reply(error("ERR no"));
  EXPECT_EQ(next(handshake, 0), "") << "one is enough";
}

TEST(Handshake, CloseIsBlamedOnCommandOnlyInSequentialHandshake) {
  const ServerConfig to = server();
  const std::vector<std::string_view> steps{ping, auth, select_3, name, ask_time};
  for (std::size_t end = 0; end < steps.size(); ++end) {
    Handshake handshake(to, false, Handshake::Pace::one_by_one);
    for (std::size_t i = 0; i < end; ++i) {
      (void)next(handshake, 1);
      handshake.on_reply(ok);
    }
    (void)next(handshake, 1);
    const Error came = handshake.on_closed(closed);
    EXPECT_EQ(handshake.closed_on_optional(), end >= 3) << steps[end];
    EXPECT_EQ(came.code, end == 1 || end == 2 ? Errc::unsupported : Errc::connection_closed) << came.detail;
  }
  Handshake together(to);
  (void)next(together, 4);
  together.on_reply(ok);
  EXPECT_EQ(together.on_closed(closed).code, Errc::connection_closed);
  EXPECT_FALSE(together.closed_on_optional());
}

}  // namespace
}  // namespace redlease
