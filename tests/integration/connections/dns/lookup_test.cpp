// Tests how a Client finds its servers if the name server is slow, fails, rotates the addresses or changes them. This
// program replaces getaddrinfo() in order to play the name server.
#include <dlfcn.h>
#include <netdb.h>

#include <algorithm>
#include <mutex>
#include <thread>
#include <vector>

#include "framework/contains.hpp"
#include "framework/outcome.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/servers/lone_sentinel.hpp"
#include "framework/test_kit.hpp"

namespace {

// The fake name server's answer for every host name that begins with "dns-test".
struct Record {
  std::vector<std::string> addresses{"127.0.0.1"};
  int error{0};
  std::chrono::milliseconds delay{0};
  bool rotates{true};  // each answer begins with the next address
};

struct NameServer {
  void set(Record next) {
    const std::lock_guard lock(mutex);
    record = std::move(next);
  }
  Record next_answer() {
    const std::lock_guard lock(mutex);
    if (record.rotates) std::rotate(record.addresses.begin(), record.addresses.begin() + 1, record.addresses.end());
    return record;
  }
  std::mutex mutex;
  Record record;
};
NameServer& name_server = *new NameServer;  // never destroyed, because a lookup may outlive main()

}  // namespace

// Replaces the C library's getaddrinfo(). It answers for the test's names, and passes all other lookups on.
extern "C" int getaddrinfo(const char* __restrict node, const char* __restrict service,
                           const addrinfo* __restrict hints, addrinfo** __restrict found) {
  static const auto real = reinterpret_cast<decltype(&::getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  const bool literals_only = hints != nullptr && (hints->ai_flags & AI_NUMERICHOST) != 0;
  if (node == nullptr || literals_only || !std::string_view(node).starts_with("dns-test"))
    return real(node, service, hints, found);
  const Record reply = name_server.next_answer();
  std::this_thread::sleep_for(reply.delay);
  if (reply.error != 0) return reply.error;
  for (const std::string& address : reply.addresses) {
    if (const int error = real(address.c_str(), service, hints, found); error != 0) return error;
    while (*found != nullptr) found = &(*found)->ai_next;
  }
  return 0;
}

namespace redlease::testing_support::dns {

class Dns : public ::testing::Test {
 protected:
  Dns() { name_server.set({}); }
  // Returns the configuration for a server that listens at `address`, on the same port as the server `same_port`.
  static std::string at(const std::string& address, const RedisServer& same_port) {
    return fmt::format("bind {}\nport {}", address, same_port.port());
  }
  std::string sentinels(const RedisServer& one) const {
    return fmt::format("redis+sentinel://{}:{}/mymaster", name, one.port());
  }

  static inline int names = 0;
  // Each test gets a host name of its own, because the library remembers a name's addresses for the whole process.
  const std::string name = fmt::format("dns-test{}.test", ++names);
  RedisServer server;
  Client client{fmt::format("redis://{}:{}", name, server.port())};
};

TEST_F(Dns, LateDnsReplyServesLaterAttempt) {
  name_server.set({.delay = 2s});
  const auto result = client.try_acquire<Lease>("job", {.wait = 15s, .op_timeout = 500ms});
  EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
}

TEST_F(Dns, LateDnsReplyServesSentinelDiscovery) {
  const LoneSentinel sentinel(server);
  name_server.set({.delay = 2'500ms});
  EXPECT_EQ(outcome_of(Client(sentinels(sentinel)).try_acquire<Lease>("job", {.wait = 15s})), AcquireOutcome::acquired);
}

TEST_F(Dns, GuardSurvivesAnOutageBeforeItsFirstRenewal) {
  Lease lease = acquire_lease(client, "job", {.ttl = 6s});
  name_server.set({.error = EAI_AGAIN});
  const LeaseGuard guard(client, std::move(lease), {.ttl = 6s});
  const Deadline first = guard.deadline();
  EXPECT_TRUE(eventually([&] { return guard.deadline() > first; }));
}

TEST_F(Dns, LastAddressServesWhileTheNameServerHangs) {
  ASSERT_TRUE(acquires_at(client, server));
  name_server.set({.error = EAI_AGAIN, .delay = 10min});
  disconnect_clients(server);
  EXPECT_TRUE(acquires_at(client, server, 8s));
}

TEST_F(Dns, NewConnectionFollowsChangedDnsRecord) {
  const RedisServer moved({at("127.0.0.2", server)});
  ASSERT_TRUE(acquires_at(client, server));
  name_server.set({.addresses = {"127.0.0.2"}, .delay = 100ms});
  disconnect_clients(server);
  EXPECT_TRUE(acquires_at(client, moved, 20s));
}

TEST_F(Dns, AddressOfADeletedNameIsForgotten) {
  ASSERT_TRUE(acquires_at(client, server));
  disconnect_clients(server);
  for (const int error : {EAI_NONAME, EAI_AGAIN}) {
    name_server.set({.error = error});
    EXPECT_FALSE(acquires_at(client, server));
  }
}

// One host name resolves to a primary and three replicas, like a headless service in Kubernetes. The primary's address
// comes last.
class ReplicasFirst : public Dns {
 protected:
  ReplicasFirst() {
    name_server.set({.addresses = {"127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.1"}, .rotates = false});
  }
  static void demote(const RedisServer& former) {
    RawClient(former.unix_url()).command({"REPLICAOF", "127.0.0.1", "1"});
  }

  // The replicas' own primary does not exist. So they have no data, and a request that stayed with one of them would
  // not even find its lease.
  const std::string no_primary = "replicaof 127.0.0.1 1";
  const RedisServer first{{at("127.0.0.2", server), no_primary}};
  const RedisServer second{{at("127.0.0.3", server), no_primary}};
  const RedisServer third{{at("127.0.0.4", server), no_primary}};
};

TEST_F(ReplicasFirst, OneCallReachesThePrimaryAlsoAfterAFailover) {
  EXPECT_TRUE(acquires_at(client, server, 20s));
  demote(server);
  RawClient(second.unix_url()).command({"REPLICAOF", "NO", "ONE"});
  EXPECT_TRUE(acquires_at(client, second, 20s));
}

TEST_F(ReplicasFirst, RenewalsGoStraightToThePrimary) {
  ASSERT_TRUE(acquires_at(client, server, 20s));
  const LeaseGuard guard(client, "job", {.ttl = 6s, .wait = 20s});
  const Deadline before = guard.deadline();
  EXPECT_TRUE(eventually([&] { return guard.deadline() > before; }, 20s));
}

TEST_F(ReplicasFirst, WaiterSubscribesAtThePrimary) {
  // A replica that has the key can reply "busy", since that needs no write. So the waiter first subscribes at the
  // replica, and is refused only when it tries to join the queue there.
  RawClient replica(first.unix_url());
  replica.command({"REPLICAOF", "NO", "ONE"});
  replica.set("job", "another's");
  demote(first);
  RawClient primary(server.unix_url());
  primary.set("job", "another's");
  const std::jthread waiter([&](const std::stop_token& stop) {
    (void)client.try_acquire<Lease>("job", {.wait = forever, .op_timeout = 10s}, stop);
  });
  EXPECT_TRUE(eventually([&] { return primary.info("pubsub_channels") != "0"; }, 20s));
}

TEST_F(ReplicasFirst, CallEndsWhenEveryAddressHasRefusedIt) {
  demote(server);
  RawClient replica(first.unix_url());
  const auto connections = [&] { return std::stol(replica.info("total_connections_received")); };
  const auto before = connections();
  const Error error = error_of(client.try_acquire<Lease>("job", with_op_timeout(20s, 10min)));
  EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
  EXPECT_TRUE(contains(error.detail, "READONLY")) << error.detail;
  EXPECT_LE(connections() - before, 2) << "the call went round the addresses again and again";
}

TEST_F(Dns, EveryAddressOfANameIsASentinel) {
  const RedisServer former;
  const LoneSentinel stale(former, 1), second(server, 2, at("127.0.0.2", stale)),
      third(server, 2, at("127.0.0.3", stale));
  name_server.set({.addresses = {"127.0.0.1", "127.0.0.2", "127.0.0.3"}});
  for (int i = 0; i < 12; ++i) {
    Client fresh(sentinels(stale));
    EXPECT_TRUE(acquires_at(fresh, server, 30s)) << i;
  }
}

TEST_F(Dns, SentinelsFollowTheAddressesOfTheirName) {
  const RedisServer promoted, foreign;
  LoneSentinel first(server, 1), second(server, 1, at("127.0.0.2", first));
  name_server.set({.addresses = {"127.0.0.1", "127.0.0.2"}});
  Client follower(sentinels(first));
  ASSERT_TRUE(acquires_at(follower, server, 30s));
  const LoneSentinel third(promoted, 2, at("127.0.0.3", first));
  name_server.set({.addresses = {"127.0.0.3"}});
  first.kill();
  second.kill();
  EXPECT_TRUE(eventually([&] { return acquires_at(follower, promoted); }));
  const LoneSentinel of_another_group(foreign, 9, at("127.0.0.2", first));
  std::this_thread::sleep_for(1'200ms);  // longer than the Client's backoff between attempts to connect
  EXPECT_TRUE(acquires_at(follower, promoted));
}

TEST_F(Dns, NameWithAFinalDotMatchesItsCertificate) {
  const TempDir dir;
  const TestCertificate certificate(dir.path() + "/server", {.name = "server", .san = "DNS:" + name});
  const auto tls_at = [&](std::uint16_t port) {
    return fmt::format("tls-port {0}\ntls-cert-file {1}\ntls-key-file {2}\ntls-ca-cert-file {1}\ntls-auth-clients no",
                       port, certificate.cert_file, certificate.key_file);
  };
  const ClientOptions options{.tls = {.ca_file = certificate.cert_file}};
  const std::uint16_t port = free_port();
  const RedisServer secure({tls_at(port)});
  Client direct(fmt::format("rediss://{}.:{}", name, port), options);
  EXPECT_TRUE(acquires_at(direct, secure));
  Client misnamed(fmt::format("rediss://dns-test.test.:{}", port), options);
  EXPECT_EQ(error_of(misnamed.try_acquire<Lease>("job", with_op_timeout(10s))).code, Errc::tls_failed);

  // The Client connects to a sentinel by its IP address, but must check the certificate against its host name.
  const std::uint16_t sentinel_port = free_port();
  const LoneSentinel sentinel(server, 0, tls_at(sentinel_port));
  Client indirect(fmt::format("redis+sentinel://{}.:{}/mymaster?sentinel_tls=yes", name, sentinel_port), options);
  EXPECT_TRUE(acquires_at(indirect, server));
}

}  // namespace redlease::testing_support::dns
