// Tests that URLs work in the forms that hosting providers hand out.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <stdexcept>
#include <string>

#include "framework/servers/raw_client.hpp"
#include "redlease/detail/base/server_config.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::url_tests {

using namespace std::chrono_literals;

std::string error_of(const std::string& url) {
  try {
    const Client client(url);
  } catch (const std::invalid_argument& error) {
    return error.what();
  }
  return "accepted";
}

TEST(HostedUrl, ValkeySchemeAndDbParameterReachTheDatabase) {
  const RedisServer server;
  const FaultProxy proxy(fmt::format("valkey://127.0.0.1:{}?db=2", server.port()));
  Client client(proxy.url());
  const LeaseGuard guard(client, "job", {.wait = Millis(30'000)});
  RawClient admin(server.unix_url());
  admin.command({"SELECT", "2"});
  EXPECT_TRUE(admin.exists("job"));
}

// A template such as "redis://:${PASSWORD}@host" gives this URL if the variable is unset.
TEST(HostedUrl, EmptyPasswordMeansNoLogin) {
  const RedisServer open;
  const Result<Unit> pong = Client(fmt::format("redis://:@127.0.0.1:{}", open.port()), {.call_timeout = 30s}).ping();
  EXPECT_TRUE(pong.has_value()) << pong.error().detail;

  const RedisServer closed({"requirepass secret"});
  const Result<Unit> refused =
      Client(fmt::format("redis://:@127.0.0.1:{}", closed.port()), {.call_timeout = 30s}).ping();
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, Errc::denied);
  EXPECT_NE(refused.error().detail.find("NOAUTH"), std::string::npos) << refused.error().detail;
}

TEST(HostedUrl, ValkeySchemesWorkInEveryTopology) {
  EXPECT_EQ(parse_endpoint("valkeys://u:p@h/2?db=2").display, "rediss://h:6379/2");
  EXPECT_EQ(parse_endpoint("valkey+sentinel://a,b/main?db=2").display, "redis+sentinel://a:26379,b:26379/main/2");
  EXPECT_EQ(parse_endpoint("valkeys+cluster://a,valkey?db=0").display, "rediss+cluster://a:6379,valkey:6379");
  EXPECT_EQ(detail::parse_quorum("quorum:valkey://a?db=1,valkeys://b,valkey://c").size(), 3U);
  EXPECT_EQ(error_of("valkey+cluster://a?db=2"),
            "redlease: not a server URL: in a cluster, redlease supports only the database 0");
}

TEST(HostedUrl, TcpSchemeNamesOneServer) {
  EXPECT_EQ(parse_endpoint("tcp://u:p@h:7000/2").display, "redis://h:7000/2");
  EXPECT_EQ(detail::parse_quorum("quorum:tcp://a,tcp://b,tcp://c").size(), 3U);
}

TEST(HostedUrl, UnknownParameterIsNamedUnlessItMayBePartOfAPassword) {
  for (const char* url : {"rediss://u:p@h:6380?ssl_cert_reqs=none", "redis://h:6380/?db=1&ssl_cert_reqs=none"}) {
    EXPECT_EQ(error_of(url), "redlease: not a server URL: unknown parameter 'ssl_cert_reqs' (known: db)");
  }
  for (const char* url : {"redis+sentinel://h/main?sentinel_password=top&secret=x", "redis://user:123?secret",
                          "redis://user:123?secret=x@h", "unix://user:a@/b?secret=x@/run/redis.sock"}) {
    EXPECT_NE(error_of(url).find("%3F"), std::string::npos) << error_of(url);
    EXPECT_EQ(error_of(url).find("secret"), std::string::npos) << error_of(url);
  }
}

}  // namespace redlease::url_tests
