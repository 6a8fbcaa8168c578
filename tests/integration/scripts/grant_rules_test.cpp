// Tests that all Lua scripts which can grant a lease follow the same rules, for example in choosing the fencing token.
#include "framework/fixtures/queue_scripts.hpp"

namespace redlease::testing_support::grant_rules {

// The scripts see a frozen clock, so that a test can choose a fence that is exactly equal to the clock's value.
const std::string now = "1800000000000005";
constexpr std::uint64_t clock_fence = (std::uint64_t{1'800'000'000} << 20) + 5;
constexpr std::uint64_t ten_days = std::uint64_t{864'000} << 20;

// One way in which the owner token "t" can be granted a lease: a script, its arguments, and the state before it runs.
struct Path {
  const char* name;
  const Script& script;
  std::vector<std::string> arguments;
  std::string holder{};  // the owner token that is in the key before the script runs, if any
  bool queued{false};    // whether "t" is waiting in the queue
};

class GrantRules : public QueueTest {
 protected:
  std::vector<Path> paths(std::uint64_t floor) const {
    const std::string above = std::to_string(floor);
    const Tokens uncontended{"t", "60000", "host:1 ", above, no_time_limit, "1260000"};
    const Tokens quorum{"t", "60000", "host:1 ", above, no_time_limit, retention, now};
    const auto one_try = [&](const std::string& token, const std::string& its_floor) {
      return Tokens{token, "60000", "host:1 ", its_floor, no_time_limit, retention, "try", "", "0", "0", "-", "0"};
    };
    std::vector<Path> all{{"acquire", Scripts::acquire, uncontended},
                          {"queue/acquire", Scripts::queue_acquire, one_try("t", above)},
                          {"queue/acquire, repeated", Scripts::queue_acquire, one_try("t", above), "t"},
                          {"queue/acquire by another", Scripts::queue_acquire, one_try("other", "0"), "", true},
                          {"queue/release", Scripts::queue_release, {"old", retention, "", "none"}, "old", true},
                          {"shares/acquire", Scripts::shares_acquire, one_try("t", above)},
                          {"shares/acquire, repeated", Scripts::shares_acquire, one_try("t", above), "t"},
                          {"shares/acquire by another", Scripts::shares_acquire, one_try("other", "0"), "", true},
                          {"shares/release", Scripts::shares_release, {"old", retention, ""}, "old", true},
                          {"break", Scripts::break_lease, {"force", retention, no_time_limit}, "old", true},
                          {"quorum/acquire", Scripts::quorum_acquire, quorum},
                          {"quorum/acquire, repeated", Scripts::quorum_acquire, quorum, "t"}};
    if (floor == 0) all.push_back({"adopt", Scripts::exclusive_adopt, {"t", "60000", retention}, "t"});
    return all;
  }

  // Sets up the keys, runs the path's script with the frozen clock, and returns its reply. `last` is the name's
  // previous fence, or 0 for none. `hook` is Lua code that runs before each command of the script.
  std::string run(const Path& path, std::uint64_t last, std::uint64_t floor, const std::string& hook = "") {
    raw.command({"DEL", key, meta, queue});
    if (last != 0) raw.command({"SET", meta, "v1 " + std::to_string(last) + " old 1 host:0 ", "PX", "1260000"});
    if (!path.holder.empty()) raw.command({"SET", key, path.holder, "PX", "60000"});
    if (path.queued) insert_queue_entry("v1 t 60000 60000 " + std::to_string(floor) + " - host:1 ", now);
    const std::string shim = "local function hooked(run) return function(command, ...) " + hook +
                             " if command == 'TIME' then return {'1800000000', '5'} end"
                             " return run(command, ...) end end"
                             " local redis = {call = hooked(redis.call), pcall = hooked(redis.pcall)} ";
    std::vector<std::string> words{"EVAL", shim + std::string(path.script.source()), "4", key, meta, queue, seen};
    words.insert(words.end(), path.arguments.begin(), path.arguments.end());
    return to_string(raw.run_script(words));
  }
};

TEST_F(GrantRules, FenceIsTheLowestAboveLastAndFloorAndNotBelowClock) {
  const std::vector<std::uint64_t> values{0,
                                          clock_fence - 2,
                                          clock_fence - 1,
                                          clock_fence,
                                          clock_fence + 1,
                                          clock_fence + ten_days,
                                          clock_fence + ten_days + 1};
  for (const std::uint64_t last : values) {
    for (const std::uint64_t floor : values) {
      for (const Path& path : paths(floor)) {
        const std::string reply = run(path, last, floor);
        SCOPED_TRACE(::testing::Message() << path.name << ", last " << last << ", floor " << floor << ": " << reply);
        const std::uint64_t expected = std::max({last + 1, floor + 1, clock_fence});
        ASSERT_EQ(holder(), "t");
        ASSERT_EQ(fence(), expected);
        ASSERT_TRUE(path.queued || contains(reply, std::to_string(expected)));
      }
    }
  }
}

TEST_F(GrantRules, FenceAheadOfClockIsKeptLonger) {
  for (const Path& path : paths(0)) {
    run(path, clock_fence + ten_days, 0);
    EXPECT_GT(Millis(raw.pttl(meta)), 240h + 10min) << path.name;
    EXPECT_LT(Millis(raw.pttl(meta)), 264h) << path.name;
  }
}

TEST_F(GrantRules, MetaOutlivesTheLeaseByTwoRetentions) {
  for (const Path& path : paths(0)) {
    run(path, 0, 0);
    const Millis beyond_lease(raw.pttl(meta) - raw.pttl(key));
    EXPECT_TRUE(beyond_lease > 19min && beyond_lease < 20min + 31s) << path.name << ": " << beyond_lease.count();
  }
}

TEST_F(GrantRules, RaisedFenceIsKeptLonger) {
  run({"raise", Scripts::quorum_raise, {"old", std::to_string(clock_fence + ten_days)}, "old"}, clock_fence, 0);
  EXPECT_GT(Millis(raw.pttl(meta)), 240h + 10min);
  EXPECT_LT(Millis(raw.pttl(meta)), 264h);
}

TEST_F(GrantRules, HighestFenceIsGrantedOnce) {
  constexpr auto highest = static_cast<std::uint64_t>(highest_fencing_token);
  for (const Path& path : paths(0)) {
    for (const std::uint64_t last : {highest - 1, highest}) {
      run(path, last, 0);
      EXPECT_EQ(fence(), highest) << path.name;
      EXPECT_EQ(nth_word(raw.get(meta).value(), 2), last == highest ? "old" : "t") << path.name;
    }
  }
}

TEST_F(GrantRules, NothingIsGrantedUnlessMetaAndKeyAreWritten) {
  for (const char* const which : {"KEYS[1]", "KEYS[2]"}) {
    const std::string refuse = std::string("if command == 'SET' and ... == ") + which + " then error('OOM') end";
    const std::string reply = run(paths(0).front(), 0, 0, refuse);
    EXPECT_TRUE(reply.starts_with("(error)")) << reply;
    EXPECT_EQ(holder(), "");
  }
}

// Another client takes the key in the middle of the script, as it could on a server whose scripts are not atomic.
TEST_F(GrantRules, KeyTakenDuringTheScriptIsNotOverwritten) {
  const std::string rival = "if command == 'SET' then redis.call('SET', KEYS[1], 'rival', 'NX', 'PX', 60000) end";
  for (const Path& path : paths(0)) {
    if (!path.holder.empty()) continue;
    const std::string reply = run(path, 0, 0, rival);
    EXPECT_TRUE(reply == "[raced]" || reply.starts_with("[busy, ")) << path.name << ": " << reply;
    EXPECT_EQ(holder(), "rival") << path.name;
    EXPECT_EQ(members().size(), path.queued ? 1U : 0U) << path.name;
  }
  EXPECT_EQ(
      run({"repair", Scripts::quorum_renew, {"t", "60000", "host:1 ", "7", now, retention, "0", "none"}}, 0, 0, rival),
      "[taken]");
  EXPECT_EQ(holder(), "rival");
}

}  // namespace redlease::testing_support::grant_rules
