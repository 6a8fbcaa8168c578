// Tests how Dialer tries the addresses of a host and performs the handshake, against fake peers.
#include "redlease/detail/resp/dialer.hpp"

#include <string>

#include "framework/fixtures/fake_system.hpp"
#include "framework/servers/listener.hpp"
#include "redlease/detail/resp/connect.hpp"
#include "redlease/detail/resp/tls_context.hpp"

namespace redlease::inline v0 {
namespace {

class DialerTest : public SimulatedLoop {
 protected:
  // Opens a connection, including its handshake, to a fake server that sends `replies` on every connection.
  Opened open(const std::string& url, const std::string& replies, bool hangs_up = false) {
    const FakePeer peer{.replies = {replies}, .hung_up = hangs_up};
    return open_at({peer, peer}, url);
  }
  // Opens a connection, including its handshake. Each attempt to connect meets the next of `peers`.
  Opened open_at(const std::deque<FakePeer>& peers, const std::string& url) {
    system_.upcoming = peers;
    ServerConfig endpoint = parse_server(url);
    endpoint.client_name = "jobs";
    Dialer dialer(loop_, endpoint);
    const Cancellation cancellation = timeout(1s);
    return loop_.run([&] { return dialer.open(cancellation); });
  }

  void resolve_to_addresses(std::size_t count) {
    system_.resolved.addresses.assign(count, ip_address("127.0.0.1", port_));
    system_.resolved.addresses.front() = ip_address("::1", port_);
  }

  // Connects to a host name that resolves to one address for each of `peers`.
  Opened connect_to_any(const std::deque<FakePeer>& peers, const std::string& url = "redis://example.org") {
    system_.upcoming = peers;
    resolve_to_addresses(peers.size());
    ServerConfig endpoint = parse_server(url);
    if (endpoint.kind == ServerConfig::Kind::tls)
      endpoint.tls_context = load_tls_context({.verify = false}, nullptr).value();
    const Cancellation cancellation = timeout(300ms);
    return loop_.run([&] { return connect(loop_, endpoint, cancellation); });
  }

  static void expect_error(const Opened& opened, Errc code, const std::string& part) {
    ASSERT_FALSE(opened.has_value());
    const std::string& detail = opened.error().detail;
    EXPECT_EQ(opened.error().code, code) << detail;
    EXPECT_NE(detail.find(part), detail.npos) << detail;
    EXPECT_EQ(detail.find("s3cret"), detail.npos) << detail;
  }

  // The error lists the addresses in the order in which they were tried.
  void expect_unchanged_order() {
    expect_error(connect_to_any({refusing_, refusing_}), Errc::connect_failed, "::1: Connection refused; 127.0.0.1:");
  }

  static inline std::uint16_t ports_used = 0;
  // The process remembers which addresses have failed, so each test uses a port of its own.
  const std::uint16_t port_{++ports_used};
  const std::string name_and_time_ = "+OK\r\n*2\r\n$10\r\n1700000000\r\n$6\r\n500000\r\n";
  const FakePeer silent_{.room = 0}, refusing_{.connect_error = make_error_code(std::errc::connection_refused)};
};

TEST_F(DialerTest, HandshakeTakesOneRoundTrip) {
  const Opened opened = open("redis://app:s3cret@h/7", "+OK\r\n+OK\r\n" + name_and_time_);
  ASSERT_TRUE(opened.has_value());
  std::string expected;
  append_command(expected, {"AUTH", "app", "s3cret"});
  append_command(expected, {"SELECT", "7"});
  append_command(expected, {"CLIENT", "SETNAME", "jobs"});
  append_command(expected, {"TIME"});
  EXPECT_EQ(system_.peers.at(0).received, expected);
  EXPECT_GT(opened.value()->state().clock.upper_bound(system_.time), 1'700'000'000'500'000);
}

TEST_F(DialerTest, ARefusedNameOrTimeIsNotFatal) {
  const Opened opened = open("redis://h", "-NOPERM no\r\n-NOPERM no\r\n");
  ASSERT_TRUE(opened.has_value());
  EXPECT_EQ(opened.value()->state().clock.upper_bound(system_.time), std::nullopt);
}

TEST_F(DialerTest, ARefusedAuthIsDeniedAndDoesNotShowThePassword) {
  expect_error(open("redis://:s3cret@h", "-WRONGPASS invalid\r\n" + name_and_time_), Errc::denied, "WRONGPASS");
}

TEST_F(DialerTest, RefusedUserWithoutAPasswordGetsAHintAtTheColon) {
  const std::string refusal = "-WRONGPASS invalid\r\n" + name_and_time_;
  expect_error(open("redis://s3cret@h", refusal), Errc::denied, "A password needs a colon before it");
  expect_error(open("redis://app:s3cret@h", refusal), Errc::denied, "Check user, password");
}

TEST_F(DialerTest, OnlyATcpPortThatNeverRepliesGetsAHintAtTls) {
  expect_error(open_at({FakePeer{}}, "redis://:s3cret@h"), Errc::timed_out, "the URL must begin with rediss://");
  EXPECT_TRUE(open("redis://:s3cret@h", "+OK\r\n").error().detail.ends_with("too short?"));
  EXPECT_TRUE(open_at({FakePeer{}}, "unix:///redis.sock").error().detail.ends_with("too short?"));
}

TEST_F(DialerTest, ADeniedPasswordStaysDeniedWhenTheServerCloses) {
  expect_error(open("redis://:s3cret@h", "-WRONGPASS invalid\r\n", true), Errc::denied, "WRONGPASS");
}

TEST_F(DialerTest, ARefusedSelectHasItsOwnError) {
  expect_error(open("redis://h/99", "-ERR out of range\r\n" + name_and_time_), Errc::unsupported, "SELECT 99");
}

TEST_F(DialerTest, MissingPasswordIsReportedDuringHandshake) {
  expect_error(open("redis://h", "-NOAUTH log in\r\n-NOAUTH log in\r\n"), Errc::denied, "NOAUTH");
}

TEST_F(DialerTest, ArgumentsThatAServerRepeatsAreNotPassedOn) {
  const std::string unknown = "-ERR unknown command 'AUTH', with args beginning with: 's3cret' \r\n";
  expect_error(open("redis://:s3cret@h", unknown + name_and_time_), Errc::unsupported, "AUTH");
}

TEST_F(DialerTest, AFullServerIsNotADeniedPassword) {
  for (const char* url : {"redis://h", "redis://:s3cret@h/1"}) {
    expect_error(open(url, "-ERR max number of clients reached\r\n", true), Errc::not_ready, "max number");
  }
}

TEST_F(DialerTest, DialerTriesNextAddressAndSplitsTimeoutFairly) {
  const Deadline begun = system_.time;
  EXPECT_TRUE(connect_to_any({silent_, refusing_, FakePeer{}}).has_value());
  EXPECT_EQ(std::chrono::floor<Millis>(system_.time - begun), 100ms);
}

TEST_F(DialerTest, DialErrorListsEachAddressFailure) {
  expect_error(connect_to_any({refusing_, refusing_}), Errc::connect_failed,
               "cannot connect to redis://example.org:6379/0: ::1: Connection refused; 127.0.0.1: Connection refused; "
               "nothing was sent. Is the server running there?");
  expect_error(connect_to_any({refusing_, silent_}), Errc::timed_out, "::1: Connection refused; 127.0.0.1: no answer");
}

TEST_F(DialerTest, AddressThatClosesInTheTlsHandshakeIsTriedLast) {
  EXPECT_FALSE(connect_to_any({{.hung_up = true}, refusing_}, "rediss://example.org").has_value());
  expect_error(connect_to_any({refusing_, refusing_}), Errc::connect_failed, "127.0.0.1: Connection refused; ::1:");
}

TEST_F(DialerTest, AddressKeepsItsPlaceIfTheTlsHandshakeTimesOutOrFails) {
  expect_error(connect_to_any({FakePeer{}, refusing_}, "rediss://example.org"), Errc::timed_out, "handshake");
  expect_unchanged_order();
  const FakePeer without_tls{.replies = {"-ERR unknown command\r\n"}};
  expect_error(connect_to_any({without_tls, refusing_}, "rediss://example.org"), Errc::tls_failed, "speak TLS");
  expect_unchanged_order();
}

TEST_F(DialerTest, AddressKeepsItsPlaceIfItRepliesBeforeItCloses) {
  resolve_to_addresses(2);
  for (const std::string reply : {"-WRONGPASS invalid", "-ERR max number of clients reached", "-LOADING wait", "+OK"}) {
    SCOPED_TRACE(reply);
    // A second attempt is refused, so that it cannot move the other address too.
    const FakePeer closing{.replies = {reply + "\r\n"}, .hung_up = true};
    EXPECT_FALSE(open_at({closing, refusing_, refusing_}, "redis://:s3cret@h").has_value());
    expect_unchanged_order();
  }
}

}  // namespace
}  // namespace redlease::inline v0
