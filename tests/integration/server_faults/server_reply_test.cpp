// Tests how a Client handles error replies, malformed replies and hostile text, mostly from a fake server whose replies
// the test chooses. Errors must be classified by their first word, and not by the rest of their text.
#include "framework/fixtures/leases.hpp"
#include "framework/servers/script_result.hpp"
#include "framework/servers/scripted_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Command = ScriptedServer::Command;

const std::string time_reply = "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n";
const std::string granted_reply = script_result({"granted", 123, 1'700'000'000'000'000});

// Makes a fake server answer TIME and CLIENT normally, and every other command with `reply`.
ScriptedServer::Script answering(std::string reply) {
  return [reply = std::move(reply)](const Command& command) -> std::string {
    if (command[0] == "TIME") return time_reply;
    if (command[0] == "CLIENT") return "+OK\r\n";
    return reply;
  };
}

struct Case {
  const char* reply;
  Errc code;
};
void PrintTo(const Case& tested, std::ostream* to) { *to << tested.reply; }

class ServerReply : public ::testing::TestWithParam<Case> {};
INSTANTIATE_TEST_SUITE_P(ByFirstWord, ServerReply,
                         ::testing::Values(Case{"NOAUTH foo", Errc::denied}, Case{"WRONGPASS foo", Errc::denied},
                                           Case{"NOPERM foo", Errc::denied}, Case{"DENIED foo", Errc::denied},
                                           Case{"LOADING foo", Errc::not_ready}, Case{"READONLY foo", Errc::not_ready},
                                           Case{"OOM foo", Errc::not_ready}, Case{"NOREPLICAS foo", Errc::not_ready},
                                           Case{"MASTERDOWN foo", Errc::not_ready},
                                           Case{"CLUSTERDOWN foo", Errc::not_ready},
                                           Case{"MISCONF foo", Errc::not_ready}, Case{"BUSY foo", Errc::not_ready},
                                           Case{"TRYAGAIN foo", Errc::not_ready}, Case{"BUSY", Errc::not_ready},
                                           Case{"MOVED 1 127.0.0.1:1", Errc::unsupported},
                                           Case{"ASK 1 127.0.0.1:1", Errc::unsupported},
                                           Case{"CROSSSLOT foo", Errc::unsupported}),
                         [](const auto& tested) {
                           std::string word = tested.param.reply;
                           return std::to_string(tested.index) + word.substr(0, word.find(' '));
                         });

TEST_P(ServerReply, ErrorReplyProvesNonExecutionAndIsClassifiedByPrefix) {
  const ScriptedServer server(answering("-" + std::string(GetParam().reply) + "\r\n"));
  Client client(server.url());
  const Error error = error_of(client.try_acquire<Lease>("some-key", with_op_timeout(5s)));
  EXPECT_EQ(error.code, GetParam().code) << error.detail;
  EXPECT_TRUE(contains(error.detail, GetParam().reply)) << error.detail;
  expect_helpful_error(error, "some-key", "127.0.0.1:" + std::to_string(server.port()));
  Lease lease = client.adopt("some-key", OwnerToken("token"));
  EXPECT_EQ(lease.renew(), RenewOutcome::unavailable);
  EXPECT_EQ(lease.last_error().code, GetParam().code);
  EXPECT_EQ(lease.release(), ReleaseOutcome::unavailable);
  EXPECT_EQ(lease.last_error().code, GetParam().code);
  EXPECT_EQ(client.inspect("some-key").error().code, GetParam().code);
}

TEST_P(ServerReply, WaitRetriesOnlyTransientErrors) {
  int refusals = 0;
  const auto refusing = answering("-" + std::string(GetParam().reply) + "\r\n");
  const ScriptedServer server([&](const Command& command) -> std::string {
    const bool granted = command[0] == "EVALSHA" && ++refusals > 3;
    return granted ? granted_reply : refusing(command);
  });
  Client client(server.url());
  if (GetParam().code == Errc::not_ready) {
    lease_of(client.try_acquire<Lease>("some-key", {.wait = 30s})).abandon();
  } else {
    EXPECT_EQ(error_of(client.try_acquire<Lease>("some-key", {.wait = forever})).code, GetParam().code);
  }
}

TEST(ServerReplies, AnyNoscriptErrorResendsScriptText) {
  for (const std::string text : {"NOSCRIPT foo", "NOSCRIPT", "NOSCRIPT No matching script."}) {
    const ScriptedServer server([&](const Command& command) -> std::string {
      if (command[0] == "TIME") return time_reply;
      if (command[0] == "EVALSHA") return "-" + text + "\r\n";
      if (command[0] == "EVAL") return granted_reply;
      return "+OK\r\n";
    });
    Client client(server.url());
    Lease lease = lease_of(client.try_acquire<Lease>("some-key", with_op_timeout(5s)));
    EXPECT_EQ(lease.fencing_token(), FencingToken{123});
    lease.abandon();
  }
}

TEST(ServerReplies, MovedPointsToTheSchemeForClusters) {
  const ScriptedServer server(answering("-MOVED 1 127.0.0.1:1\r\n"));
  Client client(server.url());
  EXPECT_TRUE(contains(error_of(client.try_acquire<Lease>("k")).detail, "redis+cluster://"));
}

TEST(ServerReplies, ARefusalOfSetnameIsNotFatal) {
  const ScriptedServer server([](const Command& command) -> std::string {
    if (command[0] == "TIME") return time_reply;
    if (command[0] == "CLIENT") return "-ERR unknown subcommand\r\n";
    return granted_reply;
  });
  Client client(server.url());
  lease_of(client.try_acquire<Lease>("some-key", with_op_timeout(5s))).abandon();
}

TEST(ServerReplies, UnexpectedScriptReplyIsNeverSuccess) {
  const std::vector<std::string> nonsense{"+OK\r\n",
                                          "$2\r\nhi\r\n",
                                          "*0\r\n",
                                          "*-1\r\n",
                                          "$-1\r\n",
                                          ":1\r\n",
                                          "*1\r\n:1\r\n",
                                          "*3\r\n:1\r\n:2\r\n:3\r\n",
                                          "$1\r\n7\r\n",
                                          "$4\r\n0 17\r\n",
                                          "$6\r\n7 17 x\r\n",
                                          "$5\r\n7x 17\r\n",
                                          "$3\r\nx y\r\n",
                                          "*3\r\n:1\r\n$1\r\n7\r\n$2\r\n17\r\n",
                                          "*3\r\n+a\r\n+b\r\n+c\r\n",
                                          "*1\r\n*1\r\n*1\r\n:1\r\n",
                                          "*2\r\n:0\r\n:5\r\n",
                                          "*1\r\n:-1\r\n",
                                          "*1\r\n:0\r\n",
                                          script_result({"granted"}),
                                          script_result({"granted", 0, 17}),
                                          script_result({"granted", "7", "17"}),
                                          script_result({"granted", 7, 17, "x"}),
                                          script_result({"granted", 7, 17, -1}),
                                          script_result({"busy", Element::array({"held"})}),
                                          script_result({"renewed"})};
  for (const std::string& reply : nonsense) {
    const ScriptedServer server(answering(reply));
    Client client(server.url());
    const auto result = client.try_acquire<Lease>("some-key", with_op_timeout(1s));
    EXPECT_EQ(result.outcome(), AcquireOutcome::unknown) << reply << describe(result);
  }
}

TEST(ServerReplies, RenewAndReleaseRejectMalformedReplies) {
  for (const std::string reply : {"+OK\r\n", "$2\r\nhi\r\n", "*0\r\n", "$-1\r\n", ":7\r\n", "*1\r\n:1\r\n", ":-7\r\n",
                                  "*1\r\n$7\r\ngranted\r\n"}) {
    int scripts = 0;
    const ScriptedServer server([&](const Command& command) -> std::string {
      if (command[0] == "TIME") return time_reply;
      if (command[0] == "CLIENT") return "+OK\r\n";
      return ++scripts == 1 ? granted_reply : reply;
    });
    Client client(server.url());
    Lease lease = lease_of(client.try_acquire<Lease>("some-key", with_op_timeout(1s)));
    EXPECT_EQ(lease.renew(), RenewOutcome::unknown) << reply;
    EXPECT_TRUE(lease.held()) << reply;
    EXPECT_EQ(lease.release(), ReleaseOutcome::unknown) << reply;
  }
}

TEST(ServerReplies, GarbageClosesTheConnectionAndIsNeverASuccess) {
  for (const std::string& reply :
       {std::string("HTTP/1.1 400 Bad Request\r\n\r\n"), std::string("*2000000000\r\n"),
        std::string("*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n:1\r\n"), std::string("%1\r\n"),
        std::string("\0\0\0\0", 4), std::string("*-7\r\n"), std::string("$-7\r\n"), std::string(":abc\r\n")}) {
    const ScriptedServer server(answering(reply));
    Client client(server.url());
    const Stopwatch watch;
    const Error error = unknown_of(client.try_acquire<Lease>("some-key", with_op_timeout(5s)));
    EXPECT_LE(watch.elapsed_ms(), 10ms) << "it was waited for: " << reply;
    expect_helpful_error(error, "some-key", "127.0.0.1:" + std::to_string(server.port()));
  }
}

TEST(ServerReplies, NonRedisServerIsReported) {
  const ScriptedServer server([](const Command&) { return "HTTP/1.1 400 Bad Request\r\n\r\n"; });
  Client client(server.url());
  const Error error = error_of(client.try_acquire<Lease>("some-key", with_op_timeout(5s)));
  EXPECT_EQ(error.code, Errc::bad_reply);
  EXPECT_TRUE(contains(error.detail, "Is it a Redis or Valkey server?")) << error.detail;
}

TEST(ServerReplies, ASyntaxErrorIsNotRetriedAsContention) {
  // A generic error does not prove that the script had no effect, so the outcome must be unknown rather than busy.
  const ScriptedServer server(answering("-ERR syntax error\r\n"));
  Client client(server.url());
  const Error error = unknown_of(client.try_acquire<Lease>("some-key", with_op_timeout(5s)));
  EXPECT_TRUE(contains(error.detail, "ERR syntax error")) << error.detail;
}

const std::string hostile = "\x1b[2J\u0085\u2028";
const std::string hostile_escaped = R"(\x1b[2J\u0085\u2028)";

TEST(HostileServer, ErrorsEscapeWhatItSays) {
  const std::string all_slots = "*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n";
  // The host name is too long for DNS, so the test sends no real DNS query.
  const std::string host = bulk_string(hostile + std::string(300, 'x'));
  const std::vector<std::pair<std::string, std::string>> replies{
      {"redis://", "-ERR " + hostile + "\r\n"},
      {"redis://:password@", "-WRONGPASS " + hostile + "\r\n"},
      {"redis://", "-OOM " + hostile + " script: 0, on @user_script:1.\r\n"},
      {"redis+cluster://", all_slots + host + ":1\r\n" + bulk_string("id")},
      {"redis+cluster://", all_slots + bulk_string("") + ":0\r\n" + bulk_string(hostile)},
      {"redis+sentinel://", "*2\r\n" + host + bulk_string("1")},
      {"redis+sentinel://", "*2\r\n" + bulk_string("") + bulk_string(hostile)}};
  for (const auto& [scheme, reply] : replies) {
    const ScriptedServer server(answering(reply));
    const std::string path = scheme == "redis+sentinel://" ? "/main" : "";
    const Client client(scheme + "127.0.0.1:" + std::to_string(server.port()) + path);
    // In a busy emulator, connecting can use up the default timeout, and the error then has nothing from the server.
    const auto result = client.try_acquire<Lease>("job", with_op_timeout(3s));
    const std::string& detail = result.error().detail;
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, hostile_escaped, detail);
    EXPECT_EQ(detail.find('\x1b'), detail.npos) << detail;
  }
}

TEST(HostileServer, MessageOfAJobEscapesTheRecordedPeriod) {
  const RedisServer server;
  const Client client(server.unix_url());
  RawClient raw(server.unix_url());
  ASSERT_TRUE(run_once(client, "job", {.period_id = "LATER"}, [](auto&&...) {}).done());
  std::string record = raw.command({"GET", "job:{job}lease:once"}).text;
  raw.set("job:{job}lease:once", record.insert(record.find("LATER") + 1, hostile));
  const OnceResult result = run_once(client, "job", {.period_id = "EARLIER"}, [](auto&&...) {});
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, hostile_escaped, result.message);
  EXPECT_EQ(result.message.find('\x1b'), result.message.npos) << result.message;
}

}  // namespace
}  // namespace redlease
