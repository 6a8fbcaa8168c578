// Tests that guards survive outages as long as those that "Choosing a ttl" in docs/usage.md promises, and that a Client
// reconnects promptly when an outage is over.
#include <deque>
#include <string>
#include <tuple>

#include "framework/contains.hpp"
#include "framework/outcome.hpp"
#include "framework/servers/simulated_servers.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease::testing_support {
namespace {

enum class Fault : std::uint8_t { refuses, hangs, drops_packets };

// Makes the server unavailable for `duration`, and returns when it is back. The server keeps its data.
void interrupt(sim::Node& server, Fault fault, sim::Duration duration) {
  sim::Host& host = server.host();
  if (fault == Fault::refuses) {
    server.kill();
    std::this_thread::sleep_for(duration);
    server.restart(sim::Node::Data::kept);
  } else if (fault == Fault::hangs) {
    host.pause();
    std::this_thread::sleep_for(duration);
    host.resume();
  } else {
    // Dropped packets are never retransmitted here. That is harsher than a real network, where TCP would resend them.
    const std::string address = std::exchange(host.ip, "10.9.9.9");
    for (const auto& socket : sim::connections(host)) socket->cut(sim::Socket::Cut::silence);
    std::this_thread::sleep_for(duration);
    host.ip = address;
  }
}

// Returns how many of 100 guards are asked to stop by one outage. They are acquired one after the other during a whole
// renewal interval, so the outage begins at another point of that interval for each. Each has a Client of its own,
// since the renewals of one guard would otherwise reconnect for the others.
int guards_stopped_by(Fault fault, Millis outage, const LeaseOptions& options) {
  constexpr int count = 100;
  SimulatedServers servers(sim::Topology::single);
  const sim::Duration longest_interval = sim::Duration(options.ttl) * 11 / 30;
  std::deque<LeaseGuard> guards;
  for (int i = 0; i < count; ++i) {
    guards.emplace_back(Client(servers.url()), fresh_key(), options);
    std::this_thread::sleep_for(longest_interval / count);
  }
  std::this_thread::sleep_for(longest_interval);  // Each guard now has a connection for its renewals.

  interrupt(servers.primary(), fault, outage);
  std::this_thread::sleep_for(options.ttl);
  const auto is_stopped = [](const LeaseGuard& guard) { return guard.stop_token().stop_requested(); };
  return static_cast<int>(std::ranges::count_if(guards, is_stopped));
}

struct GuardSetting {
  std::string name;
  LeaseOptions options;
};

const GuardSetting tool_defaults{"ToolDefaults", {.ttl = 30s, .stop_before = 10s}};
// A guard may have no early renewal for a long time, if its Client has many others or if its interval says so.
const LeaseOptions only_regular{.ttl = 30s, .renew_interval = 10s, .stop_before = 10s};

class Outage : public ::testing::TestWithParam<std::tuple<GuardSetting, Fault>> {};

std::string outage_name(const ::testing::TestParamInfo<Outage::ParamType>& test) {
  const auto& [setting, fault] = test.param;
  return setting.name + std::array{"Refuses", "Hangs", "DropsPackets"}[static_cast<std::size_t>(fault)];
}

INSTANTIATE_TEST_SUITE_P(
    Guard, Outage,
    ::testing::Combine(
        ::testing::Values(GuardSetting{"Plain", {.ttl = 30s}}, GuardSetting{"Leader", {.ttl = 5s, .stop_before = 1s}},
                          GuardSetting{"LongStop", {.ttl = 1min, .stop_before = 30s}},
                          GuardSetting{"RenewInterval", {.ttl = 30s, .renew_interval = 3s, .stop_before = 10s}},
                          GuardSetting{"OnlyRegular", only_regular}, tool_defaults),
        ::testing::Values(Fault::refuses, Fault::hangs, Fault::drops_packets)),
    outage_name);

TEST_P(Outage, NoWorkIsStoppedByAnOutageThatTheTtlAllows) {
  const auto& [setting, fault] = GetParam();
  const LeaseOptions& options = setting.options;
  const Millis promised = options.ttl * 60 / 100 - options.stop_before - options.op_timeout_or_default();
  EXPECT_EQ(guards_stopped_by(fault, promised, options), 0);
}

TEST(Restart, ToolDefaultsOutlastEightSeconds) {
  EXPECT_EQ(guards_stopped_by(Fault::refuses, 8s, tool_defaults.options), 0);
}

TEST(Restart, OutageBeyondTheLimitStopsSomeWork) { EXPECT_GT(guards_stopped_by(Fault::refuses, 11s, only_regular), 0); }

TEST(Restart, ReleaseDuringTheOutageFreesTheNameSoonAfterIt) {
  SimulatedServers servers(sim::Topology::single);
  sim::Node& server = servers.primary();
  Client client(servers.url());
  for (Millis outage = 10s; outage < 20s; outage += 700ms) {
    Lease lease = acquire_lease(client, "job", {.ttl = 10min});
    server.kill();
    ASSERT_NE(lease.release(), ReleaseOutcome::released);
    std::this_thread::sleep_for(outage);
    server.restart(sim::Node::Data::kept);
    std::this_thread::sleep_for(1'500ms);
    ASSERT_EQ(server.redis().find("job"), nullptr) << "after an outage of " << outage.count() << " ms";
  }
}

// The Client connects by host name. The name resolves to one working server, and tests can add further addresses.
class NewConnections : public ::testing::Test {
 protected:
  NewConnections() { record.ip = server.host().ip; }

  // Lets each lookup return these two addresses, in this order.
  void resolve_to(const std::string& first, const std::string& second) {
    record = {.ip = second, .more_ips = {first}, .rotates = false};
  }
  // Returns whether the next connection of this process goes to `server`.
  bool new_client_reaches_server() {
    const std::string key = fresh_key();
    const auto lease = Client("redis://" + name).try_acquire<Lease>(key);
    return lease && server.redis().find(key) != nullptr;
  }
  void close_connections() {
    for (const auto& socket : sim::connections(server.host())) socket->cut(sim::Socket::Cut::close);
    std::this_thread::sleep_for(5s);
  }
  // Closes the Client's connections, and returns how long the next acquire takes. That acquire must succeed.
  Millis time_to_reconnect() {
    close_connections();
    const Stopwatch watch;
    const auto result = client.try_acquire<Lease>(fresh_key());
    EXPECT_TRUE(result) << describe(result);
    return watch.elapsed_ms();
  }
  // Makes the server unavailable while a caller waits for a lease, so that the Client keeps trying to connect.
  void wait_through(Fault fault, Millis outage) {
    const std::jthread network([&] { interrupt(server, fault, outage); });
    std::this_thread::sleep_for(1ms);
    EXPECT_EQ(outcome_of(client.try_acquire<Lease>(fresh_key(), {.wait = 5min})), AcquireOutcome::acquired);
  }
  // A call gets the error of the handshake only if its attempt to connect ends no later than the call itself.
  void expect_attempt_ends_with_its_call() {
    close_connections();
    server.host().pause();
    const Error error = client.ping().error();
    EXPECT_TRUE(contains(error.detail, "when the connection was made")) << error.detail;
    server.host().resume();
  }
  void expect_server_is_reached_each_time() {
    for (int i = 0; i < 20; ++i) {
      close_connections();
      EXPECT_TRUE(eventually([&] { return client.ping().has_value(); }, 6s)) << "reconnect " << i;
    }
  }

  // The process caches what it learns about host names and addresses, so each test gets a name and a subnet of its own.
  static inline int tests = 0;
  const std::string subnet{fmt::format("10.1.{}.", ++tests)};
  const std::string name{fmt::format("redis{}.test", tests)};
  sim::Node server{sim::Host::add(subnet + "1")};
  sim::DnsRecord& record{sim::dns(name)};
  Client client{"redis://" + name};
};

TEST_F(NewConnections, SilentFirstAddressDelaysEachConnectionByHalfASecond) {
  resolve_to(subnet + "2", server.host().ip);  // No host has the first address.
  const auto expect_constant_delay = [&] {
    for (int i = 0; i < 100; ++i) {
      const Millis delay = time_to_reconnect();
      ASSERT_GE(delay, 450ms) << "reconnect " << i;
      ASSERT_LE(delay, 550ms) << "reconnect " << i;
    }
  };
  expect_constant_delay();
  for (const Fault fault : {Fault::refuses, Fault::hangs, Fault::drops_packets}) {
    wait_through(fault, 5s);
    expect_constant_delay();
  }
}

// The calls that time out make the next attempt to connect much longer. That time must not go to silent addresses.
TEST_F(NewConnections, SilentAddressesDoNotFailTheFirstCallAfterAnOutage) {
  resolve_to(subnet + "2", server.host().ip);
  for (const Millis limit : {550ms, 700ms}) {
    close_connections();
    std::jthread outage([&] { interrupt(server, Fault::drops_packets, 5min); });
    for (int i = 0; i < 4; ++i) {
      std::this_thread::sleep_for(1min);
      EXPECT_FALSE(client.ping().has_value());
    }
    outage.join();
    EXPECT_LE(time_to_reconnect(), limit);
    record.more_ips.push_back(subnet + "3");  // The second round has two silent addresses.
  }
}

TEST_F(NewConnections, SlowFirstAddressIsReachedAlthoughItsTurnIsTooShort) {
  server.host().latency = 400ms;
  const std::string refusing = sim::Host::add(subnet + "2").ip;
  const std::string silent = subnet + "3";
  for (const std::string& second : {refusing, silent}) {
    resolve_to(server.host().ip, second);
    EXPECT_TRUE(Client("redis://" + name, {.call_timeout = 5s}).ping().has_value()) << second;
  }
}

TEST_F(NewConnections, RestartedServerIsReachedWhileASilentAddressKeepsTheAttemptOpen) {
  resolve_to(subnet + "2", server.host().ip);
  const std::jthread restart([&] { interrupt(server, Fault::refuses, 3s); });
  const Stopwatch watch;
  EXPECT_TRUE(Client("redis://" + name, {.call_timeout = 20s}).ping().has_value());
  EXPECT_LE(watch.elapsed_ms(), 3'600ms);
}

// A TCP proxy whose server is down behaves like this: it accepts each connection and closes it at once.
TEST_F(NewConnections, AddressThatAcceptsAndClosesIsTriedOnlyOnce) {
  record.more_ips = {subnet + "2"};
  int accepted = 0;
  const auto listener = sim::listen(sim::Host::add(subnet + "2"), 6379, [&](const auto& socket) {
    ++accepted;
    socket->close();
  });
  for (int i = 0; i < 20; ++i) EXPECT_LE(time_to_reconnect(), 100ms);
  EXPECT_EQ(accepted, 1);
  listener->close();
}

// The second address leads to a server with other data, which would grant the lease a second time.
TEST_F(NewConnections, AddressThatAcceptsAndHangsKeepsItsPlace) {
  const sim::Node other(sim::Host::add(subnet + "2"));
  resolve_to(server.host().ip, other.host().ip);
  const LeaseGuard holder{client, "job", {.ttl = 1min}};
  server.host().pause();
  for (int i = 0; i < 25; ++i) EXPECT_NE(outcome_of(client.try_acquire<Lease>("job")), AcquireOutcome::acquired);
  server.host().resume();
  std::this_thread::sleep_for(1min);
  EXPECT_TRUE(holder.held());
  EXPECT_TRUE(new_client_reaches_server());
}

TEST_F(NewConnections, PartitionDoesNotPutTheServerBehindAHungAddress) {
  const sim::Node hung(sim::Host::add(subnet + "2"));
  hung.host().pause();
  resolve_to(server.host().ip, hung.host().ip);
  wait_through(Fault::drops_packets, 5s);
  EXPECT_TRUE(new_client_reaches_server());
}

TEST_F(NewConnections, AddressThatHasFailedIsUsedAgainWhenTheOtherFails) {
  record.more_ips = {subnet + "2"};
  sim::Host& host = sim::Host::add(subnet + "2");
  const auto listener = sim::listen(host, 6379, [](const auto& socket) { socket->close(); });
  for (int i = 0; i < 10; ++i) (void)time_to_reconnect();
  listener->close();
  const sim::Node other(host);
  server.kill();
  EXPECT_LE(time_to_reconnect(), 100ms);
}

// ElastiCache's TLS port looks like a hung server to a client without TLS. A call with a short timeout ends before its
// attempt to connect does, and so gets another message than a call with a long one.
TEST_F(NewConnections, PortThatNeverRepliesGetsAHintAtTlsWithAnyTimeout) {
  server.host().pause();
  for (const Millis timeout : {200ms, 1'000ms, 5'000ms}) {
    const Error error = error_of(Client("redis://:s3cret@" + name).try_acquire<Lease>("job", {.op_timeout = timeout}));
    EXPECT_TRUE(contains(error.detail, "the URL must begin with rediss://")) << error.detail;
    EXPECT_FALSE(contains(error.detail, "s3cret")) << error.detail;
  }
}

TEST_F(NewConnections, HungServerThatHasWorkedGetsNoHintAtTls) {
  for (const Millis timeout : {200ms, 1'000ms, 5'000ms}) {
    (void)time_to_reconnect();
    close_connections();
    server.host().pause();
    const Error error = error_of(client.try_acquire<Lease>("job", {.op_timeout = timeout}));
    EXPECT_TRUE(contains(error.detail, "Does it hang")) << error.detail;
    EXPECT_FALSE(contains(error.detail, "rediss://")) << error.detail;
    server.host().resume();
  }
}

TEST_F(NewConnections, ProxyThatHasWorkedGetsNoHintAtTls) {
  (void)time_to_reconnect();
  server.kill();
  const auto listener = sim::listen(server.host(), 6379, [](const auto& socket) { socket->close(); });
  std::this_thread::sleep_for(1s);
  const Error error = error_of(client.try_acquire<Lease>("job"));
  EXPECT_TRUE(contains(error.detail, "is its server up?")) << error.detail;
  EXPECT_FALSE(contains(error.detail, "rediss://")) << error.detail;
}

// Renewals have their own connection, so only the connection for calls has worked when the servers begin to hang.
TEST(HintAtTls, IsNotGivenForAFirstRenewalInAnyTopology) {
  struct Errors : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.error != nullptr) text += event.error->detail + '\n';
    }
    std::string text;
  };
  using sim::Topology;
  for (const Topology topology : {Topology::single, Topology::sentinel, Topology::cluster, Topology::quorum}) {
    SimulatedServers servers(topology);
    const auto errors = std::make_shared<Errors>();
    const Client client(servers.url(), {.observer = errors});
    const LeaseGuard guard(client, "job", {.wait = 10min});
    std::this_thread::sleep_for(1s);
    for (sim::Node& node : servers.nodes()) node.host().pause();
    std::this_thread::sleep_for(20s);
    EXPECT_NE(errors->text, "");
    EXPECT_FALSE(contains(errors->text, "rediss://")) << errors->text;
    for (sim::Node& node : servers.nodes()) node.host().resume();
  }
}

// A round trip takes 0.8 s, so opening a connection takes longer than the timeout of a request.
TEST_F(NewConnections, ServerThatIsSlowToConnectIsReachedEachTime) {
  server.host().latency = 400ms;
  expect_server_is_reached_each_time();
}

TEST_F(NewConnections, SlowServerCostsNoTimeoutOnceItHasBeenReached) {
  server.host().latency = 400ms;
  ASSERT_TRUE(reachable(client));
  for (int i = 0; i < 5; ++i) {
    close_connections();
    const Stopwatch watch;
    ASSERT_TRUE(reachable(client));
    EXPECT_LT(watch.elapsed_ms(), 3s) << "an attempt that times out would add a second";
  }
}

TEST_F(NewConnections, HangDoesNotPutTheServerBehindAHungAddress) {
  const sim::Node hung(sim::Host::add(subnet + "2"));
  hung.host().pause();
  resolve_to(server.host().ip, hung.host().ip);
  ASSERT_TRUE(reachable(client));

  // The second ping tries to replace the stalled connection. That attempt to connect fails, and the Client makes no
  // further one.
  server.host().pause();
  for (int i = 0; i < 2; ++i) EXPECT_FALSE(client.ping().has_value());
  server.host().resume();
  std::this_thread::sleep_for(1s);
  EXPECT_TRUE(client.ping().has_value());
  EXPECT_LE(time_to_reconnect(), 100ms);
}

// The server restarts behind a TCP proxy, which closes each connection meanwhile. If its address stayed last, the
// silent address would delay every later connection.
TEST_F(NewConnections, AddressThatHasClosedGetsItsPlaceBackWhenItWorksAgain) {
  resolve_to(server.host().ip, subnet + "2");  // No host has the second address.
  const std::string address = std::exchange(server.host().ip, "10.9.9.9");
  sim::Host& proxy = sim::Host::add(address);
  const auto listener = sim::listen(proxy, 6379, [](const auto& socket) { socket->close(); });
  EXPECT_FALSE(client.ping().has_value());
  listener->close();
  std::swap(proxy.ip, server.host().ip);

  EXPECT_GE(time_to_reconnect(), 450ms);
  EXPECT_LE(time_to_reconnect(), 100ms);
}

// Connecting to the working server takes more than half of the time that the Client allows for its first attempt.
TEST_F(NewConnections, SlowServerIsReachedEachTimeAlthoughAnotherAddressRefuses) {
  server.host().latency = 400ms;
  record.more_ips = {sim::Host::add(subnet + "2").ip};
  expect_server_is_reached_each_time();
  // A new Client does not know yet how long the server needs.
  for (int i = 0; i < 10; ++i) {
    const Client fresh("redis://" + name);
    EXPECT_TRUE(eventually([&] { return fresh.ping().has_value(); }, 10s)) << "new Client " << i;
  }
}

// During a hang, each attempt to connect gets more time than the last. The Client must forget that afterwards.
TEST_F(NewConnections, HangThatHasEndedDoesNotLengthenLaterAttempts) {
  ASSERT_TRUE(reachable(client));
  server.host().pause();
  for (int i = 0; i < 6; ++i) EXPECT_FALSE(client.ping().has_value());
  std::this_thread::sleep_for(20s);  // The last attempt to connect times out, so the old connection stays in use.
  server.host().resume();
  std::this_thread::sleep_for(1s);
  ASSERT_TRUE(client.ping().has_value());

  resolve_to(subnet + "2", server.host().ip);  // No host has the first address.
  expect_attempt_ends_with_its_call();
  EXPECT_LE(time_to_reconnect(), 600ms);
}

TEST_F(NewConnections, TimeAtSilentAddressesDoesNotLengthenTheNextAttempt) {
  record = {.ip = server.host().ip, .more_ips = {subnet + "2", subnet + "3"}, .rotates = false};
  EXPECT_GT(time_to_reconnect(), 600ms);
  expect_attempt_ends_with_its_call();
}

}  // namespace
}  // namespace redlease::testing_support
