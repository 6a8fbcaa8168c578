// Tests that a Client with ClientOptions::credentials keeps working while passwords are rotated or expire, with each
// topology of servers.
#include <algorithm>
#include <deque>

#include "framework/contains.hpp"
#include "framework/outcome.hpp"
#include "framework/servers/simulated_servers.hpp"
#include "secret_store.hpp"

namespace redlease::testing_support {
namespace {

using namespace login_tests;

class Rotation : public ::testing::TestWithParam<sim::Topology> {
 protected:
  Rotation() {
    send_to_all({"ACL", "SETUSER", "default", "off"});  // nothing works without the provider's login
    rotate_all(0);
  }
  std::string send_to_all(const std::vector<std::string>& command) {
    std::string replies;
    for (sim::Node& node : servers_.nodes()) replies += node.redis().command(command);
    return replies;
  }
  void rotate_all(int version) {
    send_to_all({"ACL", "SETUSER", "app", "on", "resetpass", ">" + password_of(version), "&*"});
    send_to_all({"CLIENT", "KILL", "USER", "app"});
  }

  SimulatedServers servers_{GetParam()};
  const std::string url_{servers_.url()};
  SecretStore secrets_;
};

INSTANTIATE_TEST_SUITE_P(Topology, Rotation,
                         ::testing::Values(sim::Topology::single, sim::Topology::sentinel, sim::Topology::cluster,
                                           sim::Topology::quorum),
                         topology_name);

TEST_P(Rotation, ThousandGuardsAndHundredWaitersSurviveTenRotations) {
  constexpr Millis rotation_timeout{120'000};
  const LeaseOptions options{.ttl = Millis(9'000), .wait = rotation_timeout, .op_timeout = Millis(3'000)};
  Client client(url_, secrets_.options());
  std::deque<LeaseGuard> guards;
  for (int i = 0; i < 1'000; ++i) guards.emplace_back(client, fmt::format("job:{}", i), options);
  std::atomic<int> finished{0};
  std::deque<std::jthread> waiters;
  for (int i = 0; i < 100; ++i) {
    waiters.emplace_back([&, i](const std::stop_token& stop) {
      const auto result = client.try_acquire<Lease>(fmt::format("job:{}", i), options, stop);
      EXPECT_EQ(result.outcome(), AcquireOutcome::acquired)
          << (result.unavailable() != nullptr ? result.unavailable()->error.detail : "");
      ++finished;
    });
  }

  for (int version = 1; version <= 10; ++version) {
    if (version % 2 == 0) secrets_->version = version;
    rotate_all(version);
    std::this_thread::sleep_for(Millis(350));  // every other time, the provider lags behind the servers
    secrets_->version = version;
    ASSERT_TRUE(eventually([&] { return client.inspect("job:0").has_value(); }, rotation_timeout));
  }

  const Deadline renewed = deadline_in(options.ttl);  // only a renewal after this moment gives a later deadline
  const auto settled = [&](const LeaseGuard& guard) { return !guard.held() || guard.deadline() > renewed; };
  for (const LeaseGuard& guard : guards) ASSERT_TRUE(eventually([&] { return settled(guard); }, rotation_timeout));
  EXPECT_EQ(std::ranges::count_if(guards, [](const LeaseGuard& guard) { return guard.held(); }), 1'000);
  EXPECT_EQ(finished, 0);
  guards.clear();
  for (std::jthread& waiter : waiters) waiter.join();
}

TEST_P(Rotation, ErrorsNameTheProviderAndNeverThePassword) {
  const auto expect_error = [&](const std::string& text) {
    const Error error = error_of(Client(url_, secrets_.options()).try_acquire<Lease>("job"));
    EXPECT_TRUE(contains(error.detail, text) && !contains(error.detail, "s3cret")) << error.detail;
  };
  secrets_->version = 7;
  expect_error("refused the login from ClientOptions::credentials");
  secrets_->throws = true;
  expect_error("the vault is sealed");
  secrets_->hangs = true;
  expect_error("ClientOptions::credentials gave no login");
}

TEST_P(Rotation, NoConnectionOutlivesItsCredentials) {
  send_to_all({"ACL", "SETUSER", "expiring", "on", ">secret", "&*"});
  const auto connections_of = [&](const char* user) { return send_to_all({"CLIENT", "LIST", "USER", user}); };
  const auto provider = [rotation = deadline_in(1s)](const Endpoint&) {
    return LeaseClock::now() < rotation ? Credentials{"expiring", "secret", 9s} : Credentials{"app", password_of(0)};
  };
  Client client(url_, {.quarantine = 0ms, .credentials = provider}), other(url_, secrets_.options());
  const LeaseGuard guard(client, "guarded", {.ttl = 9s});
  Lease held = acquire_lease(other, "contended", {.ttl = 1min});
  const std::jthread waiter([&] {
    EXPECT_EQ(outcome_of(client.try_acquire<Lease>("contended", {.ttl = 10min, .wait = 1min})),
              AcquireOutcome::acquired);
  });
  std::this_thread::sleep_for(1s);
  EXPECT_PRED2(contains, connections_of("expiring"), "sub=1");
  std::this_thread::sleep_for(7'990ms);
  EXPECT_FALSE(contains(connections_of("expiring"), "id="));
  EXPECT_TRUE(renewed_again(guard));
  EXPECT_PRED2(contains, connections_of("app"), "sub=1");
  held.release();
}

}  // namespace
}  // namespace redlease::testing_support
