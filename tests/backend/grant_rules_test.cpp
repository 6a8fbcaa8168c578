// The rules of a grant, through every script that grants.
#include "queue/queue_at_server.hpp"

namespace redlease::testing_support::grant_rules {

// Scripts see a clock that stands still, so that a fence can be exactly equal to it.
const std::string now = "1800000000000005";
constexpr std::uint64_t clock_fence = (std::uint64_t{1'800'000'000} << 20) + 5;
constexpr std::uint64_t ten_days = std::uint64_t{864'000} << 20;

// One way in which the token "t" gets a lease.
struct Path {
  const char* name;
  const Script& script;
  std::vector<std::string> arguments;
  std::string holder{};  // before the call
  bool queued{false};    // "t" is a waiter
};

class GrantRules : public QueueTest {
 protected:
  std::vector<Path> paths(std::uint64_t floor) const {
    const std::string above = std::to_string(floor);
    const std::vector<std::string> single{"t", "60000", "0", above, "host:1 ", retention};
    const std::vector<std::string> quorum{"t", "60000", "0", above, "host:1 ", now, retention};
    std::vector<Path> all{
        {"acquire", Scripts::acquire, single},
        {"acquire, repeated", Scripts::acquire, single, "t"},
        {"acquire by another", Scripts::acquire, {"other", "60000", "0", "0", "host:2 ", retention}, "", true},
        {"release", Scripts::release, {"old", retention}, "old", true},
        {"break", Scripts::break_lease, {retention, "force"}, "old", true},
        {"quorum_acquire", Scripts::quorum_acquire, quorum},
        {"quorum_acquire, repeated", Scripts::quorum_acquire, quorum, "t"}};
    if (floor == 0) all.push_back({"adopt", Scripts::adopt, {"t", "60000", retention}, "t"});
    return all;
  }

  // `hook`: Lua that runs before each command of the script.
  std::string run(const Path& path, std::uint64_t last, std::uint64_t floor, const std::string& hook = "") {
    truth.command({"DEL", key, meta, queue});
    if (last != 0) truth.command({"SET", meta, "v1 " + std::to_string(last) + " old 1 host:0 ", "PX", "60000"});
    if (!path.holder.empty()) truth.command({"SET", key, path.holder, "PX", "60000"});
    if (path.queued) plant("v1 t 60000 60000 " + std::to_string(floor) + " - host:1 ", now);
    const std::string shim = "local redis = {pcall = function(command, ...) " + hook +
                             " if command == 'TIME' then return {'1800000000', '5'} end"
                             " return redis.pcall(command, ...) end}\n";
    std::vector<std::string> words{"EVAL", shim + std::string(path.script.source()), "4", key, meta, queue, seen};
    words.insert(words.end(), path.arguments.begin(), path.arguments.end());
    return to_string(truth.run_script(words));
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
    EXPECT_GT(Millis(truth.pttl(meta)), 240h + 10min) << path.name;
    EXPECT_LT(Millis(truth.pttl(meta)), 264h) << path.name;
  }
}

TEST_F(GrantRules, MetaOutlivesTtlAndRetentionBySixToTwelveHours) {
  for (const long long ttl : {60'000, 9'999'999, 86'400'000}) {
    for (const long long kept : {1'000, 9'999'999, 86'400'000}) {
      run({"acquire", Scripts::acquire, {"t", std::to_string(ttl), "0", "0", "host:1 ", std::to_string(kept)}}, 0, 0);
      const Millis spare(truth.pttl(meta) - ttl - kept);
      EXPECT_TRUE(spare > 6h && spare <= 12h) << ttl << ", " << kept << ": " << spare.count();
    }
  }
}

TEST_F(GrantRules, RaisedFenceIsKeptLonger) {
  run({"raise", Scripts::quorum_raise, {"old", std::to_string(clock_fence + ten_days)}, "old"}, clock_fence, 0);
  EXPECT_GT(Millis(truth.pttl(meta)), 240h + 10min);
  EXPECT_LT(Millis(truth.pttl(meta)), 264h);
}

TEST_F(GrantRules, HighestFenceIsGrantedOnce) {
  constexpr auto highest = static_cast<std::uint64_t>(highest_fencing_token);
  for (const Path& path : paths(0)) {
    for (const std::uint64_t last : {highest - 1, highest}) {
      run(path, last, 0);
      EXPECT_EQ(fence(), highest) << path.name;
      EXPECT_EQ(word(truth.get(meta).value(), 2), last == highest ? "old" : "t") << path.name;
    }
  }
}

TEST_F(GrantRules, NothingIsGrantedUnlessMetaAndKeyAreWritten) {
  for (const char* const which : {"KEYS[1]", "KEYS[2]"}) {
    const std::string refuse =
        std::string("if command == 'SET' and ... == ") + which + " then return {err = 'OOM'} end";
    const std::string reply = run(paths(0).front(), 0, 0, refuse);
    EXPECT_TRUE(reply.starts_with("[-2, SET,")) << reply;
    EXPECT_EQ(holder(), "");
  }
}

// As on a server whose scripts are not atomic.
TEST_F(GrantRules, KeyTakenDuringTheScriptIsNotOverwritten) {
  const std::string rival = "if command == 'SET' then redis.call('SET', KEYS[1], 'rival', 'NX', 'PX', 60000) end";
  for (const Path& path : paths(0)) {
    if (!path.holder.empty()) continue;
    const std::string reply = run(path, 0, 0, rival);
    EXPECT_TRUE(reply.starts_with("[0, ")) << path.name << ": " << reply;
    EXPECT_EQ(holder(), "rival") << path.name;
    EXPECT_EQ(members().size(), path.queued ? 1U : 0U) << path.name;
  }
  EXPECT_EQ(
      run({"repair", Scripts::quorum_renew, {"t", "60000", "7", now, "host:1 ", "0", "0", retention}}, 0, 0, rival),
      "-1");
  EXPECT_EQ(holder(), "rival");
}

}  // namespace redlease::testing_support::grant_rules
