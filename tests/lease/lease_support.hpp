#pragma once
// What the tests of the promises, of broken connections and of failing servers stand on.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"
#include "support/outcome.hpp"
#include "support/raw_client.hpp"
#include "support/sleepless.hpp"

namespace redlease::testing_support {

using namespace std::chrono_literals;

// In no error, ever: see expect_for_people.
inline const std::string secret = "pa55-of-the-test";

// One for the whole program, for tests that leave it as they found it.
inline RedisServer& shared_server() {
  static RedisServer server;
  return server;
}

inline std::string fresh_key() {
  static int keys = 0;
  return "key:" + std::to_string(++keys);
}

// Where the fence of a name without braces is kept.
inline std::string meta_of(const std::string& key) { return key + ":{" + key + "}lease:meta"; }

inline std::string queue_of(const std::string& key) { return key + ":{" + key + "}lease:queue"; }

inline LeaseOptions limited(Millis op_timeout, Millis ttl = 30s) { return {.ttl = ttl, .op_timeout = op_timeout}; }

inline std::string describe(const BasicAcquireResult<Lease>& result) {
  std::string text(to_string(result.outcome()));
  if (!result) text += ": " + result.error().detail;
  return text;
}

// The one that must have come; anything else is std::runtime_error.
inline Lease lease_of(BasicAcquireResult<Lease> result) {
  const std::string text = describe(result);
  if (auto lease = std::move(result).lease()) return *std::move(lease);
  throw std::runtime_error("not acquired but " + text);
}
inline Error unknown_of(const BasicAcquireResult<Lease>& result) {
  if (result.outcome() == AcquireOutcome::unknown) return result.error();
  throw std::runtime_error("not unknown but " + describe(result));
}
inline Error error_of(const BasicAcquireResult<Lease>& result) {
  if (const auto* unavailable = result.unavailable()) return unavailable->error;
  throw std::runtime_error("not unavailable but " + describe(result));
}
inline Busy busy_of(const BasicAcquireResult<Lease>& result) {
  if (const auto* busy = result.busy()) return *busy;
  throw std::runtime_error("not busy but " + describe(result));
}
// A lease to begin with, and a connection, however many tries the machine needs.
inline Lease taken(const Client& client, const LeaseKey& key, const LeaseOptions& options = {}) {
  auto result = client.try_acquire<Lease>(key, options);
  for (int i = 0; i < 20 && result.outcome() != AcquireOutcome::acquired; ++i) {
    std::this_thread::sleep_for(50ms);  // an earlier request may still have to be withdrawn
    result = client.try_acquire<Lease>(key, options);
  }
  return lease_of(std::move(result));
}
inline bool reachable(const Client& client) {
  return eventually([&] { return client.ping().has_value(); }, 20s);
}

// The error of a request that the server carried out and whose reply the proxy withholds, until it is healed. Comes
// over the connection that `client` has already.
inline Error unanswered(const Client& client, FaultProxy& proxy, const std::string& key) {
  EXPECT_TRUE(reachable(client));
  proxy.withhold_replies();
  return unknown_of(client.try_acquire<Lease>(key, limited(1s)));
}

// `next` takes over with a copy of all data, `key` included, and `former` becomes its replica. In between, `lead` leads
// new connections to `next`. The connections of clients stay open.
inline void replace_primary(RedisServer& former, RedisServer& next, const std::string& key,
                            const std::function<void()>& lead) {
  RawClient replica(next.unix_url());
  replica.command({"REPLICAOF", "127.0.0.1", std::to_string(former.port())});
  ASSERT_TRUE(eventually([&] { return replica.info("master_link_status") == "up" && replica.exists(key); }, 20s));
  replica.command({"REPLICAOF", "NO", "ONE"});
  lead();
  RawClient(former.unix_url()).command({"REPLICAOF", "127.0.0.1", std::to_string(next.port())});
}

inline std::uint64_t fence_of(const Lease& lease) {
  return static_cast<std::uint64_t>(lease.fencing_token().value_or(FencingToken{0}));
}

inline bool contains(std::string_view text, std::string_view part) { return text.find(part) != text.npos; }

// An error tells the key and the server, and never the password.
inline void expect_for_people(const Error& error, std::string_view key, std::string_view server) {
  EXPECT_TRUE(error.code) << error.detail;
  EXPECT_TRUE(contains(error.detail, key)) << "the key \"" << key << "\" is not in: " << error.detail;
  EXPECT_TRUE(contains(error.detail, server)) << "the server \"" << server << "\" is not in: " << error.detail;
  EXPECT_FALSE(contains(error.detail, secret)) << error.detail;
}

// The part of a URL that errors tell: the host, or the path of the socket.
inline std::string place_of(const std::string& url) {
  const ServerAddress address(url);
  return address.path.empty() ? address.host : address.path;
}

// SIGSTOP until the end of the scope, or go_on().
class Stopped {
 public:
  explicit Stopped(RedisServer& server) : server_(&server) { server.pause(); }
  Stopped(const Stopped&) = delete;
  Stopped& operator=(const Stopped&) = delete;
  ~Stopped() { go_on(); }
  void go_on() {
    if (auto* server = std::exchange(server_, nullptr)) server->resume();
  }

 private:
  RedisServer* server_;
};

enum class Way { tcp, unix_socket };
inline void PrintTo(Way way, std::ostream* to) { *to << (way == Way::tcp ? "tcp" : "unix"); }

// Each test runs over TCP and over a unix socket, with a proxy in between where it wants one.
class OverBothWays : public ::testing::TestWithParam<Way> {
 protected:
  // So that the server knows the scripts, and a request whose reply is withheld was carried out.
  OverBothWays() {
    Client first(url);
    Lease lease = taken(first, fresh_key());
    (void)lease.renew();
    (void)lease.release();
    (void)first.inspect(key);
  }

  static std::string url_of(const RedisServer& server) {
    return GetParam() == Way::tcp ? server.url() : server.unix_url();
  }

  RedisServer& server{shared_server()};
  const std::string url{url_of(server)};
  RawClient truth{server.url()};
  const std::string key{fresh_key()};
  Client client{url};
};

inline std::string name_of(const ::testing::TestParamInfo<Way>& info) {
  return info.param == Way::tcp ? "Tcp" : "Unix";
}
inline const auto both_ways = ::testing::Values(Way::tcp, Way::unix_socket);

}  // namespace redlease::testing_support
