#include <redlease/redlease.hpp>
#include <redlease/testing/fault_proxy.hpp>
#include <redlease/testing/redis_server.hpp>

int main() {
  redlease::RedisServer server;
  redlease::FaultProxy proxy{server.url()};
  redlease::Client client{proxy.url()};
  if (const auto result = client.try_acquire<redlease::Lease>("report"); !result) return 1;

  proxy.refuse();
  proxy.cut_all();
  if (client.ping().has_value()) return 2;

  proxy.refuse(false);
  server.restart();
  return client.ping().has_value() ? 0 : 3;
}
