// Tests the history file that `chaos --history` writes. The file must be well-formed, and must be enough by itself to
// verify mutual exclusion and growing fences.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <string>
#include <vector>

#include "framework/safety/journal.hpp"
#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
namespace {

struct Event {
  int process{};
  std::string type, call;
  bool lost{};
  std::string key;
  std::uint64_t fence{};  // 0 if the file says nil
  std::int64_t time{};
};

// Parses a history file. Fails the test if a line does not have the format described in scripts/chaos.
std::vector<Event> read(const std::string& file) {
  const std::regex form(
      R"re(\{:process (\d+), :type :(invoke|ok|fail|info), :f :(acquire|release)(, :lost true)?, :key "([^" ]+)", )re"
      R"re(:value (nil|\d+), :time (\d+), :index (\d+)\})re");
  std::vector<Event> events;
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) {
    std::smatch part;
    if (!std::regex_match(line, part, form) || std::stoull(part[8]) != events.size()) {
      ADD_FAILURE() << "line " << events.size() + 1 << " is not well formed: " << line;
      break;
    }
    events.push_back({std::stoi(part[1]), part[2], part[3], part[4].matched, part[5],
                      part[6] == "nil" ? 0 : std::stoull(part[6]), std::stoll(part[7])});
  }
  return events;
}

// Checks that each invocation is followed by exactly one completion. As in Jepsen, a process must have no further
// events after a completion of type `info`, which means that the outcome is unknown.
void expect_complete(const std::vector<Event>& events) {
  std::map<int, Event> open;
  std::map<int, bool> ended;
  std::int64_t latest = 0;
  for (const Event& event : events) {
    EXPECT_GE(event.time, latest);
    latest = event.time;
    EXPECT_FALSE(ended[event.process]) << "process " << event.process << " goes on after info";
    if (event.type == "invoke") {
      EXPECT_TRUE(open.emplace(event.process, event).second)
          << "process " << event.process << " does two things at once";
      continue;
    }
    const auto invocation = open.extract(event.process);
    ASSERT_FALSE(invocation.empty()) << "process " << event.process << " completes nothing";
    EXPECT_EQ(invocation.mapped().call, event.call);
    EXPECT_EQ(invocation.mapped().key, event.key);
    ended[event.process] = event.type == "info";
  }
  EXPECT_TRUE(open.empty()) << open.size() << " invocations without a completion";
}

// Counts the grants that came before the previous holder had begun to release the lease or had lost it, and the grants
// whose fence did not grow. Keys of the lossy round are skipped, since two holders are expected there.
std::size_t violations(const std::vector<Event>& events) {
  std::map<std::string, Event> holders;
  std::map<std::string, std::uint64_t> fences;
  std::size_t found = 0;
  for (const Event& event : events) {
    if (event.key.find("-lossy/") != event.key.npos) continue;
    if (event.type == "ok" && event.call == "acquire") {
      std::uint64_t& latest = fences[event.key];
      if (event.fence != 0 && event.fence <= latest) ++found;
      latest = std::max(latest, event.fence);
      if (!holders.emplace(event.key, event).second) ++found;
    } else if (event.type == "invoke" && event.call == "release") {
      const auto holder = holders.find(event.key);
      if (holder != holders.end() && holder->second.process == event.process) holders.erase(holder);
    }
  }
  return found;
}

TEST(ChaosHistory, CampaignHistoryIsCompleteAndShowsMutualExclusion) {
  const std::vector<Event> events = read(CHAOS_HISTORY);
  expect_complete(events);
  EXPECT_EQ(violations(events), 0U);
  std::map<std::string, int> seen;
  for (const Event& event : events) ++seen[event.call + ' ' + event.type];
  for (const char* what : {"acquire ok", "acquire fail", "release ok"}) EXPECT_GT(seen[what], 0) << what;
}

class ChaosHistoryFromLogs : public ::testing::Test {
 protected:
  ChaosHistoryFromLogs() { std::filesystem::create_directory(dir_.path() + "/journals"); }
  std::vector<Event> history() const {
    write_history(dir_.path() + "/journals", dir_.path() + "/edn");
    std::vector<Event> events = read(dir_.path() + "/edn");
    expect_complete(events);
    return events;
  }

 private:
  const TempDir dir_;

 protected:
  const std::string journal_{dir_.path() + "/journals/one"};
};

TEST_F(ChaosHistoryFromLogs, HistoryEndsCallsAndLeasesOfKilledClients) {
  const Deadline start = LeaseClock::now();
  const Deadline until = start + Millis(1);
  Journal killed(journal_, "hot/0", {});
  killed.note(Journal::asks, start, "hot");
  killed.note(Journal::granted, start, "hot", 7);
  Journal asking(journal_, "hot/1", {});
  asking.ask("hot");
  while (LeaseClock::now() <= until) {
  }
  Journal next(journal_, "hot/0", until);
  next.ask("hot");
  next.note(Journal::granted, Deadline::max(), "hot", 8);
  next.note(Journal::lost);

  const std::vector<Event> events = history();
  EXPECT_EQ(violations(events), 0U);
  ASSERT_EQ(events.size(), 10U);
  const auto lost = std::ranges::find_if(events, &Event::lost);
  EXPECT_EQ(lost->time, 1'000'000) << "it held the lease until its deadline";
  EXPECT_EQ(lost->fence, 7U);
}

TEST_F(ChaosHistoryFromLogs, HistoryRevealsTwoHoldersAndNonIncreasingFence) {
  for (const char* name : {"hot/0", "hot/1"}) {
    Journal journal(journal_, name, {});
    journal.ask("hot");
    journal.note(Journal::granted, Deadline::max(), "hot", 7);
  }
  EXPECT_EQ(violations(history()), 2U);
}

}  // namespace
}  // namespace redlease::inline v0
