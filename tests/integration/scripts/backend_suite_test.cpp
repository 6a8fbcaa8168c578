// Runs the tests that every backend must pass against a real server over TCP, and tests fenced_get().
#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <thread>

#include "framework/backend_suite/backend_suite.hpp"
#include "framework/servers/raw_client.hpp"
#include "redlease/fenced.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

RedisServer& shared_server() {
  static RedisServer server;
  return server;
}

struct TcpEnv : RealTimeEnv {
  TcpEnv() : RealTimeEnv(shared_server().url()) {}
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(RedisByTcp, BackendSuite, TcpEnv);

namespace {

TEST(FencedGet, ValueIsReadUnderTheClientsPrefix) {
  const Client plain(shared_server().url()), prefixed(shared_server().url(), {.key_prefix = "app:"});
  ASSERT_TRUE(fenced_set(prefixed, "stock", "7", FencingToken{1}).has_value());
  EXPECT_EQ(fenced_get(prefixed, "stock").value(), "7");
  EXPECT_EQ(fenced_get(plain, "app:stock").value(), "7");
  EXPECT_EQ(fenced_get(plain, "stock").value(), std::nullopt);
  EXPECT_THROW((void)fenced_get(plain, ""), std::invalid_argument);
}

TEST(FencedGet, ForeignDataIsNoFencedValue) {
  RawClient raw(shared_server().url());
  raw.command({"RPUSH", "list", "x"});
  raw.command({"HSET", "no-fence", "value", "x"});
  raw.command({"HSET", "no-version", "fence", "1", "value", "x"});
  raw.command({"HSET", "no-value", "version", "1", "fence", "1"});
  const Client client(shared_server().url());
  EXPECT_EQ(fenced_get(client, "no-value").value(), std::nullopt) << "a read with a fence leaves such a hash";
  for (const std::string key : {"list", "no-fence", "no-version"}) {
    const Error error = fenced_get(client, key).error();
    EXPECT_EQ(error.code, Errc::not_a_lease) << error.detail;
    EXPECT_TRUE(error.detail.starts_with("fenced_get \"" + key + "\"")) << error.detail;
    EXPECT_NE(error.detail.find("something that fenced_set did not write"), std::string::npos) << error.detail;
  }
}

TEST(FencedGet, LargestDocumentedValueIsRead) {
  const Client client(shared_server().url(), {.call_timeout = Millis(60'000)});
  const std::string value(15U << 20, 'x');
  ASSERT_TRUE(fenced_set(client, "large", value, FencingToken{1}).has_value());
  EXPECT_TRUE(fenced_get(client, "large").value() == value);
}

}  // namespace

}  // namespace redlease
