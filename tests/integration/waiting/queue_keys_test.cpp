// Tests how the queue's scripts use keys. They must touch only the keys that they declare, keep the queues of different
// leases apart, and give every key an expiry.
#include <algorithm>
#include <thread>

#include "quick_hand_over.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueKeys : public QuickHandOverTest {
 protected:
  // Takes one queue through all its operations, so that a test can check the commands that the scripts have run.
  void life_cycle() {
    hold();
    TestWaiter a(backend, key, "a"), b(backend, key, "b"), c(backend, key, "c"), d(backend, key, "d", 120s);
    a.enqueue();
    b.enqueue();
    c.enqueue();
    d.ask(QueueMode::reserve);
    d.ask(QueueMode::reserve);
    ask({.token = "old", .arrival = seconds_ago(60)});  // This waiter is old enough for its heartbeat to be stored.
    insert_queue_entry(RawAcquire{.token = "dead", .life = "1000"}.member(), seconds_ago(60));
    release();
    (void)backend.inspect(key, generous_timeout());
    try_expecting_busy();
    c.ask(QueueMode::last);
    release("old");
    release(a.token());
    raw.del(key);
    b.ask();
    try_expecting_busy();
    (void)backend.break_lease(key, generous_timeout());
    (void)backend.break_lease(key, generous_timeout());
    d.blocking().leave(generous_timeout());
    release("nobody");
    EXPECT_TRUE(try_is_granted());
  }
  std::vector<std::string> keys_in(const std::vector<std::string>& command) {
    std::vector<std::string> argv{"COMMAND", "GETKEYS"};
    argv.insert(argv.end(), command.begin(), command.end());
    std::vector<std::string> keys;
    // For a command without keys, the reply is an error, which has no elements.
    for (const RawReply& each : raw.command(argv).elements) keys.push_back(each.text);
    return keys;
  }
  // Returns an EVAL line with the script's text left out. MONITOR in Valkey 8.1.1 does not escape all quotation marks,
  // and our scripts contain some. So the line is parsed again, starting at the line break that ends the script.
  static MonitorLine without_script_text(const MonitorLine& eval) {
    return parse_monitor_line(R"([0 client] "EVAL" ")" + eval.line.substr(eval.line.rfind(R"(\n" ")")));
  }
  struct Seen {
    int checked{0}, undeclared{0};
    std::vector<std::string> lines;
  };
  Seen touched_by(Monitor& monitor) {
    Seen result;
    std::vector<std::string> declared;
    for (const MonitorLine& line : monitor.lines()) {
      if (!line.by_script()) {
        if (line.name() == "EVALSHA") declared = keys_in(line.argv);
        if (line.name() == "EVAL") declared = keys_in(without_script_text(line).argv);
        continue;
      }
      for (const std::string& each : keys_in(line.argv)) {
        ++result.checked;
        if (std::find(declared.begin(), declared.end(), each) != declared.end()) continue;
        ++result.undeclared;
        result.lines.push_back(line.line);
      }
    }
    return result;
  }
};

TEST_F(QueueKeys, EveryKeyThatAScriptTouchesIsDeclared) {
  Monitor monitor(server.url());
  life_cycle();
  const Seen seen_keys = touched_by(monitor);
  EXPECT_GT(seen_keys.checked, 50);
  EXPECT_EQ(seen_keys.undeclared, 0) << ::testing::PrintToString(seen_keys.lines);
}

TEST_F(QueueKeys, NoKeyIsWrittenWithoutAnExpiryInTheSameScript) {
  Monitor monitor(server.url());
  life_cycle();
  std::vector<std::string> open;  // the sorted sets and hashes that were written but have no expiry yet
  int writes = 0;
  for (const MonitorLine& line : monitor.lines()) {
    if (!line.by_script()) {
      EXPECT_TRUE(open.empty()) << open.front() << " before " << line.line;
      open.clear();
      continue;
    }
    const std::string name = line.name();
    if (name == "SET") {
      ++writes;
      EXPECT_EQ(line.argv.at(line.argv.size() - 2), "PX") << line.line;
    } else if (name == "ZADD" || name == "HSET") {
      ++writes;
      open.push_back(line.argv.at(1));
    } else if (name == "PEXPIRE") {
      std::erase(open, line.argv.at(1));
    }
  }
  EXPECT_GT(writes, 10);
}

TEST_F(QueueKeys, OnlyMetaKeyRemainsAfterLastRelease) {
  life_cycle();
  release("passer-by");
  EXPECT_FALSE(raw.exists(key));
  EXPECT_FALSE(raw.exists(queue));
  EXPECT_FALSE(raw.exists(seen));
  EXPECT_GT(raw.pttl(meta), 0);
}

TEST_F(QueueKeys, WrongTypeQueueKeyBlocksNeitherReleaseNorTry) {
  raw.set(queue, "somebody's");
  hold();
  TestWaiter a(backend, key, "a");
  a.subscribe();
  (void)reply_as<Busy>(a.ask());  // The waiter cannot join the queue, so it would have to poll.
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  EXPECT_TRUE(try_is_granted());
  EXPECT_EQ(backend.inspect(key, generous_timeout()).value().waiters, 0U);
  EXPECT_TRUE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_EQ(raw.get(queue), "somebody's");
  raw.del(queue);
}

TEST_F(QueueKeys, WrongTypeHeartbeatKeyIsLeftAlone) {
  raw.set(seen, "somebody's");
  hold();
  ask({.token = "old", .arrival = seconds_ago(40)});
  TestWaiter a(backend, key, "a");
  a.enqueue();
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_EQ(holder(), "old") << "its lifetime is a minute";
  EXPECT_EQ(release("old"), ReleaseOutcome::released);
  EXPECT_TRUE(a.receive());
  EXPECT_EQ(raw.get(seen), "somebody's");
  EXPECT_EQ(raw.pttl(seen), -1);
  raw.del(seen);
}

TEST_F(QueueKeys, WrongTypeMetaKeyIsReportedByTryAndAllowsHandOver) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  raw.del(meta);
  raw.command({"HSET", meta, "f", "v"});
  EXPECT_EQ(release(), ReleaseOutcome::released);
  EXPECT_EQ(holder(), a.token());
  EXPECT_EQ(release(a.token()), ReleaseOutcome::released);
  raw.del(meta);
  raw.command({"HSET", meta, "f", "v"});
  const Acquisition outcome = backend.acquire({.key = key, .token = "t", .ttl = 30s}, generous_timeout());
  const auto* error = std::get_if<Error>(&outcome);
  ASSERT_NE(error, nullptr);
  EXPECT_TRUE(contains(error->detail, meta)) << error->detail;
  raw.del(meta);
}

TEST_F(QueueKeys, NamesWithBracesHaveQueuesOfTheirOwn) {
  std::vector<std::string> names;
  for (const char* tail : {"", ":{x}", "}b{", "{}", "{a}{b}", "{", "}"}) names.push_back(key + tail);
  names.push_back(key + ":{" + key + "}");
  std::vector<std::unique_ptr<TestWaiter>> waiters;
  for (const std::string& name : names) {
    const Acquisition held = backend.acquire({.key = name, .token = "holder", .ttl = 60s}, generous_timeout());
    ASSERT_TRUE(std::holds_alternative<Granted>(held)) << name;
    waiters.push_back(std::make_unique<TestWaiter>(backend, name, name));
    EXPECT_EQ(waiters.back()->enqueue().position.ahead, 0U) << name;
  }
  for (std::size_t i = 0; i < names.size(); ++i) {
    EXPECT_EQ(backend.inspect(names[i], generous_timeout()).value().waiters, 1U) << names[i];
    EXPECT_EQ(backend.release(names[i], "holder", generous_timeout()).outcome, ReleaseOutcome::released);
    EXPECT_EQ(raw.get(names[i]), waiters[i]->token());
    EXPECT_TRUE(waiters[i]->receive()) << names[i];
    EXPECT_EQ(backend.inspect(names[i], generous_timeout()).value().holders.at(0).label, names[i]);
  }
}

TEST_F(QueueKeys, TheSameNameInTwoDatabasesHasTwoQueues) {
  BlockingBackend elsewhere(server.url() + "/1");
  hold();
  ASSERT_TRUE(std::holds_alternative<Granted>(
      elsewhere.acquire({.key = key, .token = "holder", .ttl = 60s}, generous_timeout())));
  TestWaiter here(backend, key, "here"), there(elsewhere, key, "there");
  EXPECT_EQ(here.enqueue().position.ahead, 0U);
  EXPECT_EQ(there.enqueue().position.ahead, 0U);
  EXPECT_EQ(elsewhere.release(key, "holder", generous_timeout()).outcome, ReleaseOutcome::released);
  EXPECT_TRUE(there.receive());
  EXPECT_EQ(holder(), "holder");
  EXPECT_FALSE(here.receive(20ms));
  release();
  EXPECT_TRUE(here.receive());
}

}  // namespace
}  // namespace redlease
