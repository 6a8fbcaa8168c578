// Tests passwords and ACLs: which permissions a user needs, what the error says if one is missing, and that the Client
// sends only a few harmless commands.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <future>
#include <iterator>
#include <set>
#include <sstream>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/grant_message.hpp"
#include "framework/servers/monitor.hpp"
#include "redlease/share_guard.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class Acl : public ::testing::Test {
 protected:
  // The ACL rules that a user needs for leases and their queue. They are documented in docs/acl.md.
  const std::vector<std::string> documented{"&redlease:notify:*",
                                            "+eval",
                                            "+evalsha",
                                            "+get",
                                            "+getrange",
                                            "+set",
                                            "+del",
                                            "+pttl",
                                            "+pexpire",
                                            "+pexpireat",
                                            "+exists",
                                            "+hmget",
                                            "+hgetall",
                                            "+time",
                                            "+zadd",
                                            "+zcard",
                                            "+zpopmin",
                                            "+zrange",
                                            "+zrank",
                                            "+zrem",
                                            "+zscore",
                                            "+hget",
                                            "+hset",
                                            "+hdel",
                                            "+publish",
                                            "+subscribe",
                                            "+unsubscribe",
                                            "+pubsub|numsub",
                                            "+pubsub|shardnumsub",
                                            "+ping"};
  // A user with only these rules cannot use the queue, but still acquires and releases leases.
  const std::vector<std::string> no_queue{"+eval", "+evalsha", "+get", "+set", "+del", "+pttl", "+pexpire", "+time"};

  std::string url_as(const std::string& user, const std::string& password) const {
    return "redis://" + user + ":" + password + "@127.0.0.1:" + std::to_string(server.port());
  }
  void make_user(const std::vector<std::string>& rules, const std::string& keys = "~*") {
    std::vector<std::string> command{"ACL", "SETUSER", "limited", "reset", "on", ">" + test_password, keys};
    for (const std::string& rule : rules) {
      if (knows_channels || !rule.starts_with('&')) command.push_back(rule);
    }
    ASSERT_EQ(raw.command(command).text, "OK");
  }
  // Returns the ACL SETUSER commands in docs/acl.md that this server understands. The one for the newest servers comes
  // first.
  std::vector<std::string> rules_of_the_guide() const {
    std::vector<std::string> rules;
    std::ifstream page(REDLEASE_SOURCE_DIR "/docs/acl.md");
    for (std::string line; std::getline(page, line);) {
      if (line.starts_with("ACL SETUSER billing on ") && (knows_channels || !contains(line, " &")))
        rules.push_back(line);
    }
    return rules;
  }
  // Creates the user `name` by running `rule`, a command from docs/acl.md. The user's own name and key prefix take the
  // place of "billing" in that command.
  void make_tenant(const std::string& rule, const std::string& name) {
    std::istringstream words(rule);
    std::vector<std::string> command{std::istream_iterator<std::string>(words), {}};
    std::ranges::replace(command, std::string("billing"), name);
    std::ranges::replace(command, std::string("~billing:*"), "~" + name + ":*");
    raw.command({"ACL", "DELUSER", name});
    EXPECT_EQ(raw.command(command).text, "OK") << rule;
  }
  std::vector<std::string> all_but(const std::string& rule) const {
    std::vector<std::string> rules;
    for (const auto& each : documented) {
      if (each != rule) rules.push_back(each);
    }
    return rules;
  }
  static std::string upper_case(std::string command) {
    for (char& c : command) c = static_cast<char>(c - 'a' + 'A');
    return command;
  }
  void expect_denied(const Error& error, const std::string& what) {
    EXPECT_EQ(error.code, Errc::denied) << error.detail;
    EXPECT_TRUE(contains(error.detail, what)) << "\"" << what << "\" is not in: " << error.detail;
    expect_helpful_error(error, key, "127.0.0.1:" + std::to_string(server.port()));
  }

  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  // Whether the server has ACL rules for Pub/Sub channels. Redis 6.0 does not.
  const bool knows_channels{raw.command({"ACL", "SETUSER", "channels", "&*"}).text == "OK"};
  const std::string key{fresh_key()};
  const std::string as_limited{url_as("limited", test_password)};
  Client client{as_limited, {.call_timeout = 10s}};
};

TEST_F(Acl, ExactlyTheDocumentedRulesAreEnoughAndTheAclLogStaysEmpty) {
  make_user(documented, "~app:*");
  raw.command({"ACL", "LOG", "RESET"});
  Client user(as_limited, {.name = "", .key_prefix = "app:", .call_timeout = 10s});
  Lease lease = acquire_lease(user, key, with_op_timeout(10s));
  EXPECT_EQ(outcome_of(user.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::busy);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_TRUE(user.inspect(key).value().held);
  Lease adopted = user.adopt(key, lease.token(), with_op_timeout(10s));
  EXPECT_EQ(adopted.renew(), RenewOutcome::renewed);
  adopted.abandon();
  auto waiter =
      std::async(std::launch::async, [&] { return user.try_acquire<Lease>(key, {.wait = 60s, .op_timeout = 10s}); });
  EXPECT_TRUE(eventually([&] { return user.inspect(key).value().waiters == 1; }, 20s));
  EXPECT_EQ(lease.release(), ReleaseOutcome::released) << lease.last_error().detail;
  EXPECT_EQ(lease_of(waiter.get()).release(), ReleaseOutcome::released);
  EXPECT_FALSE(user.break_lease(key).value());
  EXPECT_EQ(acquire_lease(user, key, {.op_timeout = 10s, .fenced = false}).release(), ReleaseOutcome::released);
  const SemaphoreGuard permit{user, key, {.limit = 1}, with_op_timeout(10s)};
  EXPECT_EQ(outcome_of(user.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::busy);
  const RawReply log = raw.command({"ACL", "LOG"});
  EXPECT_TRUE(log.elements.empty()) << to_string(log);
}

TEST_F(Acl, DocumentedRulesAreAcceptedAndAllowAcquire) {
  const std::vector<std::string> rules = rules_of_the_guide();
  EXPECT_FALSE(rules.empty()) << "there is no rule for this server";
  for (const std::string& rule : rules) {
    make_tenant(rule, "billing");
    raw.command({"ACL", "LOG", "RESET"});
    Client billing(url_as("billing", "password"), {.key_prefix = "billing:"});
    EXPECT_EQ(acquire_lease(billing, key, with_op_timeout(10s)).release(), ReleaseOutcome::released);
    const RawReply log = raw.command({"ACL", "LOG"});
    EXPECT_TRUE(log.elements.empty()) << to_string(log);
  }
}

// A hostile tenant of the same server. It listens on the waiters' channels, and uses the messages that it hears to
// forge grants of the lease `victim`.
class Eavesdropper {
 public:
  Eavesdropper(const RedisServer& server, std::vector<std::string> channels, std::string victim)
      : listener_(server.url()), sender_(server.url()), channels_(std::move(channels)), victim_(std::move(victim)) {
    listener_.auth("shop", "password");
    sender_.auth("shop", "password");
    for (const std::string& channel : channels_)
      EXPECT_EQ(listener_.command({"SUBSCRIBE", channel}).elements.size(), 3U);
  }

  bool may_list_channels() { return sender_.command({"PUBSUB", "CHANNELS"}).kind != RawReply::Kind::error; }

  // Waits for the next message from somebody else, and returns it.
  std::string hear() {
    for (;;) {
      std::string message = listener_.receive(20s).elements.at(2).text;
      if (!forged_.contains(message)) return message;
    }
  }

  // Publishes forged grants. Each word of `message` is tried as the owner token, and as the SHA-1 with which a grant
  // proves that it is real.
  void answer(const std::string& message) {
    for (int round = 0; round < 10; ++round) {
      std::istringstream words(message);
      for (std::string word; words >> word;) {
        publish(grant_message(grant_of_now(), victim_, word));
        publish(fmt::format("{} {}", grant_of_now(), word));
        publish(fmt::format("{} {} {}", word, grant_of_now(), victim_));
      }
    }
  }

 private:
  // A waiter ignores a grant that is older than its latest request, so each forgery needs the current time.
  std::string grant_of_now() {
    const RawReply time = sender_.command({"TIME"});
    return fmt::format("9007199254740990 {}{:0>6}", time.elements.at(0).text, time.elements.at(1).text);
  }

  void publish(const std::string& message) {
    forged_.insert(message);
    for (const std::string& channel : channels_) EXPECT_GE(sender_.command({"PUBLISH", channel, message}).integer, 1);
    // A waiter keeps only its latest message, so give it time to look at this one.
    std::this_thread::sleep_for(1ms);
  }

  RawClient listener_, sender_;
  const std::vector<std::string> channels_;
  const std::string victim_;
  std::set<std::string> forged_;
};

TEST_F(Acl, AnotherTenantCannotForgeAGrantFromWhatItHears) {
  const std::string rule = rules_of_the_guide().at(0);
  make_tenant(rule, "billing");
  make_tenant(rule, "shop");
  const Client billing(url_as("billing", "password"), {.key_prefix = "billing:", .call_timeout = 10s});
  Lease holder = acquire_lease(billing, key, {.op_timeout = 10s, .min_hold = 1h});
  const auto enqueue = [&](std::size_t position) {
    auto waiter = std::async(std::launch::async,
                             [&] { return billing.try_acquire<Lease>(key, {.wait = 1min, .op_timeout = 10s}); });
    EXPECT_TRUE(eventually([&] { return billing.inspect(key).value().waiters == position; }, 20s));
    return waiter;
  };
  auto first = enqueue(1);
  auto second = enqueue(2);

  // The ACL rule keeps a tenant from listing the channels. But the lease must be safe even from a tenant that knows
  // their names, so the test hands them to the eavesdropper.
  std::vector<std::string> channels;
  for (const RawReply& name : raw.command({"PUBSUB", "CHANNELS"}).elements) channels.push_back(name.text);
  Eavesdropper shop(server, channels, "billing:" + key);
  EXPECT_FALSE(shop.may_list_channels());

  // A release before the end of min_hold hands nothing over. It only sends each waiter a hint to ask again.
  ASSERT_EQ(holder.release(), ReleaseOutcome::released);
  std::vector<std::string> heard{shop.hear(), shop.hear()};
  for (const std::string& hint : heard) shop.answer(hint);
  EXPECT_EQ(first.wait_for(0s), std::future_status::timeout);
  EXPECT_EQ(second.wait_for(0s), std::future_status::timeout);

  // Breaking the lease starts the hand-overs. Each waiter must accept its real grant, and none of the forgeries.
  EXPECT_TRUE(billing.break_lease(key).value());
  for (auto* const waiter : {&first, &second}) {
    heard.push_back(shop.hear());
    shop.answer(heard.back());
    Lease lease = lease_of(waiter->get());
    EXPECT_EQ(raw.get("billing:" + key), lease.token().str());
    EXPECT_EQ(lease.fencing_token(), billing.inspect(key).value().fence);
    for (const std::string& message : heard) EXPECT_FALSE(contains(message, lease.token().str())) << message;
    if (waiter == &first) {
      EXPECT_EQ(second.wait_for(0s), std::future_status::timeout);
    }
  }
}

TEST_F(Acl, LeasesAndWaitsWorkWithoutQueueCommands) {
  make_user(no_queue);
  struct PollingObserver final : Observer {
    std::atomic<int> times{0};
    std::string why;
    void on_event(const Event& event) noexcept override {
      if (event.kind == Event::Kind::polling && times++ == 0) why = event.error->detail;
    }
  };
  const auto observer = std::make_shared<PollingObserver>();
  Client user(as_limited, {.observer = observer, .call_timeout = 10s});
  for (int i = 0; i < 2; ++i) {
    Lease first = acquire_lease(user, key, with_op_timeout(10s));
    auto waiter =
        std::async(std::launch::async, [&] { return user.try_acquire<Lease>(key, {.wait = 30s, .op_timeout = 10s}); });
    EXPECT_TRUE(eventually([&] { return observer->times > 0; }, 20s));
    std::this_thread::sleep_for(100ms);
    EXPECT_EQ(user.inspect(key).value().waiters, 0U);
    EXPECT_EQ(first.release(), ReleaseOutcome::released);
    EXPECT_EQ(lease_of(waiter.get()).release(), ReleaseOutcome::released);
  }
  EXPECT_EQ(observer->times, 1);
  EXPECT_TRUE(contains(observer->why, "SUBSCRIBE") || contains(observer->why, "ZADD")) << observer->why;
}

TEST_F(Acl, DeniedClientCommandOnlyLeavesNameUnset) {
  make_user(documented);
  EXPECT_EQ(acquire_lease(client, key, with_op_timeout(10s)).release(), ReleaseOutcome::released);
}

TEST_F(Acl, FencedSetAndPingNeedTheirOwnAclRules) {
  make_user({"+eval", "+evalsha", "+hget", "+hset", "+exists", "+ping"});
  EXPECT_TRUE(fenced_set(client, key, "v", FencingToken{1}).has_value());
  EXPECT_EQ(fenced_get(client, key).value(), "v");
  EXPECT_EQ(fenced_get(client, key + "missing").value(), std::nullopt);
  EXPECT_TRUE(client.ping().has_value());
  make_user(no_queue);
  expect_denied(fenced_get(client, key).error(), "HGET");
  const auto refused = fenced_set(client, key, "w", FencingToken{2});
  ASSERT_FALSE(refused.has_value());
  expect_denied(refused.error(), "HGET");
  EXPECT_EQ(raw.command({"HGET", key, "value"}).text, "v");
  const auto ping = client.ping();
  ASSERT_FALSE(ping.has_value());
  EXPECT_EQ(ping.error().code, Errc::denied);
  EXPECT_TRUE(contains(ping.error().detail, "+ping")) << ping.error().detail;
}

TEST_F(Acl, ACommandRefusedInsideAnAcquireIsNamedAndNothingIsGranted) {
  for (const std::string command : {"get", "set", "time"}) {
    make_user(all_but("+" + command));
    const Error error = error_of(client.try_acquire<Lease>(key, {.wait = forever, .op_timeout = 10s}));
    expect_denied(error, upper_case(command));
    EXPECT_TRUE(contains(error.detail, "+" + command)) << "the rule is not in: " << error.detail;
    EXPECT_TRUE(raw.keys("*" + key + "*").empty());
  }
}

TEST_F(Acl, CommandRefusedInBusyAcquireIsNamed) {
  raw.command({"SET", key, "another", "PX", "60000"});
  make_user(all_but("+pttl"));
  expect_denied(error_of(client.try_acquire<Lease>(key, with_op_timeout(10s))), "PTTL");
  EXPECT_EQ(raw.get(key), "another");
}

TEST_F(Acl, ACommandRefusedInsideARenewalIsNamedAndTheLeaseIsAsItWas) {
  for (const std::string command : {"get", "pttl", "pexpire"}) {
    make_user(documented);
    Lease lease = acquire_lease(client, key, with_op_timeout(10s));
    raw.command({"PEXPIRE", key, "20000"});
    const Deadline before = lease.deadline();
    make_user(all_but("+" + command));
    EXPECT_EQ(lease.renew(), RenewOutcome::unavailable);
    expect_denied(lease.last_error(), upper_case(command));
    EXPECT_TRUE(lease.held());
    EXPECT_EQ(lease.deadline(), before);
    EXPECT_LE(raw.pttl(key), 20'000);
    make_user(documented);
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  }
}

TEST_F(Acl, ACommandRefusedInsideAReleaseIsNamedAndTheKeyStays) {
  for (const std::string command : {"get", "del"}) {
    make_user(documented);
    Lease lease = acquire_lease(client, key, with_op_timeout(10s));
    make_user(all_but("+" + command));
    EXPECT_EQ(lease.release(), ReleaseOutcome::unavailable);
    expect_denied(lease.last_error(), upper_case(command));
    EXPECT_EQ(raw.get(key), lease.token().str());
    raw.del(key);
  }
}

TEST_F(Acl, UserWithoutEvalOrEvalshaIsDenied) {
  for (const std::string rule : {"+eval", "+evalsha"}) {
    raw.command({"SCRIPT", "FLUSH"});
    make_user(all_but(rule));
    const Error error = error_of(client.try_acquire<Lease>(key, {.wait = forever, .op_timeout = 10s}));
    expect_denied(error, "NOPERM");
    EXPECT_TRUE(contains(error.detail, rule)) << error.detail;
    EXPECT_FALSE(raw.exists(key));
  }
}

TEST_F(Acl, AKeyOutsideTheUsersPatternIsDenied) {
  make_user(documented, "~app:*");
  expect_denied(error_of(client.try_acquire<Lease>(key, with_op_timeout(10s))), "NOPERM");
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(Acl, AWrongPasswordAndAnUnknownUserAreDenied) {
  make_user(documented);
  for (const std::string& url :
       {url_as("limited", test_password + "x"), url_as("nobody", test_password), url_as("limited", "")}) {
    Client wrong(url, {.call_timeout = 10s});
    expect_denied(error_of(wrong.try_acquire<Lease>(key, {.wait = forever, .op_timeout = 10s})), "WRONGPASS");
    EXPECT_EQ(wrong.ping().error().code, Errc::denied);
    EXPECT_FALSE(contains(wrong.ping().error().detail, test_password));
  }
}

TEST_F(Acl, MissingPasswordIsDenied) {
  RedisServer locked({"requirepass " + test_password});
  const std::string port = std::to_string(locked.port());
  Client without(locked.url());
  const Error error = error_of(without.try_acquire<Lease>(key, {.wait = forever, .op_timeout = 10s}));
  EXPECT_EQ(error.code, Errc::denied);
  EXPECT_TRUE(contains(error.detail, "NOAUTH")) << error.detail;
  EXPECT_TRUE(contains(error.detail, "password")) << error.detail;
  expect_helpful_error(error, key, "127.0.0.1:" + port);
  Client with("redis://:" + test_password + "@127.0.0.1:" + port + "/3");
  Lease lease = acquire_lease(with, key, with_op_timeout(10s));
  RawClient admin(locked.url());
  admin.auth(test_password);
  EXPECT_FALSE(admin.exists(key));
  admin.command({"SELECT", "3"});
  EXPECT_EQ(admin.get(key), lease.token().str());
  // After a reconnect, the Client must log in and select the database again.
  admin.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"});
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  Client nowhere("redis://:" + test_password + "@127.0.0.1:" + port + "/99");
  const Error no_db = error_of(nowhere.try_acquire<Lease>(key, {.wait = forever, .op_timeout = 10s}));
  EXPECT_EQ(no_db.code, Errc::unsupported) << no_db.detail;
  expect_helpful_error(no_db, key, "127.0.0.1:" + port);
}

TEST_F(Acl, APasswordThatChangedIsAClearErrorOnceTheConnectionIsGone) {
  make_user(documented);
  Lease lease = acquire_lease(client, key, with_op_timeout(10s));
  raw.command({"ACL", "SETUSER", "limited", "resetpass", ">other"});
  raw.command({"CLIENT", "KILL", "USER", "limited"});
  // Within a millisecond of the last reply, the Client sends a renewal without checking whether the connection was
  // closed. The outcome would then be unknown, so wait for longer than that.
  std::this_thread::sleep_for(5ms);
  EXPECT_EQ(lease.renew(), RenewOutcome::unavailable);
  expect_denied(lease.last_error(), "WRONGPASS");
  EXPECT_TRUE(lease.held());
}

TEST_F(Acl, ClientSendsNoRestrictedCommands) {
  Monitor monitor(server.url());
  {
    Client named(server.url(), {.name = "worker-7"});
    Lease lease = acquire_lease(named, key, with_op_timeout(10s));
    (void)lease.renew();
    (void)named.inspect(key);
    (void)named.ping();
    busy_of(named.try_acquire<Lease>(key, with_op_timeout(10s)));
    lease.release();
    (void)named.break_lease(key);
  }
  for (const auto& line : monitor.lines()) {
    if (line.by_script()) continue;
    EXPECT_TRUE(line.name() == "EVALSHA" || line.name() == "EVAL" || line.name() == "TIME" || line.name() == "PING" ||
                (line.name() == "CLIENT" && line.argv[1] == "SETNAME" && line.argv[2] == "worker-7"))
        << line.line;
  }
}

}  // namespace
}  // namespace redlease
