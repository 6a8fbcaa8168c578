#include "redlease/store/redis_store.hpp"

#include <gtest/gtest.h>

#include <string>
#include <thread>

#include "redlease/endpoint.hpp"
#include "redlease/testing/redis_server.hpp"
#include "store_suite.hpp"

namespace redlease {
namespace {

RedisServer& shared_server() {
  static RedisServer server;
  return server;
}

struct TcpEnv : RealTimeEnv<RedisStore> {
  TcpEnv() : RealTimeEnv(parse_endpoint(shared_server().url())) {}
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(RedisByTcp, LeaseStoreSuite, TcpEnv);

}  // namespace redlease
