// Tests the format and the levels of the lines that a Logger writes, and Clients that have several observers.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/metrics.hpp"
#include "redlease/observer.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

class LoggerTest : public ::testing::Test {
 protected:
  using Kind = Event::Kind;
  using Level = Logger::Level;
  using Lines = std::vector<std::string>;

  // Returns a Logger that appends each line to `lines`, with `prefix` in front.
  std::shared_ptr<Logger> make_logger(Level threshold = Level::debug, const std::string& prefix = "") {
    const auto sink = [this, prefix](Level level, std::string_view line) {
      last_level = level;
      lines.push_back(prefix + std::string(line));
    };
    return std::make_shared<Logger>(sink, threshold);
  }
  std::string line_of(const Event& event) {
    make_logger()->on_event(event);
    return lines.back();
  }
  Level level_of(const Event& event) {
    line_of(event);
    return last_level;
  }
  Lines first_words() const {
    Lines words;
    for (const std::string& line : lines) words.push_back(line.substr(0, line.find(' ')));
    return words;
  }

  Lines lines;
  Level last_level{};
};

TEST_F(LoggerTest, LineHasTheKindAndEveryMemberThatIsSet) {
  const Error error{Errc::lost, "it is gone"};
  const Event event{.kind = Kind::lost,
                    .key = "invoices",
                    .server = "redis://db:6379/0",
                    .fence = FencingToken{1887436801996618},
                    .holder = "web-1:4242",
                    .label = "nightly",
                    .elapsed = 214us,
                    .held = 2s,
                    .slack = 1500us,
                    .attempts = 3,
                    .count = 7,
                    .error = &error,
                    .loss = LossCause::gone};
  EXPECT_EQ(line_of(event),
            R"(lost key="invoices" server=redis://db:6379/0 fence=1887436801996618 holder=web-1:4242 label="nightly" )"
            R"(elapsed=0.214ms held=2000.000ms slack=1.500ms attempts=3 count=7 loss=gone error="it is gone")");
  EXPECT_EQ(line_of({.kind = Kind::connected}), "connected");
}

// Keys, labels and holders may come from other clients, so they must not be able to inject a field or a line into the
// log.
TEST_F(LoggerTest, NoTextCanForgeAPairOrALine) {
  const Error error{Errc::server_error, "ERR \"x\"\r\n"};
  EXPECT_EQ(line_of({.kind = Kind::busy, .key = "a\"b\\", .label = "one\nlost", .error = &error}),
            R"(busy key="a\"b\\" label="one\x0alost" error="ERR \"x\"\x0d\x0a")");
  EXPECT_EQ(line_of({.kind = Kind::busy, .server = "unix:///my run/s?db=0"}), R"(busy server="unix:///my run/s?db=0")");
  EXPECT_EQ(line_of({.kind = Kind::busy, .holder = "fence=1"}), R"(busy holder="fence=1")");
  EXPECT_EQ(line_of({.kind = Kind::busy, .holder = "a\"b"}), R"(busy holder="a\"b")");
  EXPECT_EQ(line_of({.kind = Kind::busy, .holder = "a\nb"}), R"(busy holder="a\x0ab")");
  EXPECT_EQ(line_of({.kind = Kind::busy, .key = "{}"}), R"(busy key="{}")") << "a text is no format";
}

// Some log readers treat U+0085 and U+2028 as line breaks, and a terminal treats U+009B as the start of an escape
// sequence.
TEST_F(LoggerTest, HiddenCharactersBeyondAsciiAreEscaped) {
  EXPECT_EQ(line_of({.kind = Kind::busy, .key = "\u0085\u009b", .holder = "\u2028\u2029", .label = "\u200f\x9b é"}),
            R"(busy key="\u0085\u009b" holder="\u2028\u2029" label="\u200f\x9b é")");
}

TEST_F(LoggerTest, EachKindHasItsDocumentedLevel) {
  std::map<Level, std::string> kinds;
  for (int i = 0; i <= static_cast<int>(Kind::write_unknown); ++i) {
    const Level level = level_of({.kind = static_cast<Kind>(i)});
    kinds[level] += lines.back() + " ";
  }
  EXPECT_EQ(kinds[Level::debug], "wait_started wait_ended renewed withdrawn connected run_skipped ");
  EXPECT_EQ(kinds[Level::info], "acquired busy released abandoned run_succeeded ");
  EXPECT_EQ(kinds[Level::warning],
            "unknown unavailable renew_failed release_failed withdraw_failed connect_failed polling eviction_risk "
            "tls_reload_failed stalled dropped "
            "run_failed run_interrupted stop_requested write_refused write_failed write_unconfirmed write_unknown ");
  EXPECT_EQ(kinds[Level::error], "lost ");
}

TEST_F(LoggerTest, EachLossIsAnErrorOnce) {
  for (const LossCause cause : {LossCause::gone, LossCause::taken, LossCause::deadline, LossCause::max_hold,
                                LossCause::no_progress, LossCause::unknown_write}) {
    EXPECT_EQ(level_of({.kind = Kind::lost, .loss = cause}), Level::error);
    EXPECT_EQ(level_of({.kind = Kind::release_failed, .loss = cause}), Level::debug);
  }
}

TEST_F(LoggerTest, StoppedWaitIsNoWarning) {
  const Error stopped{Errc::cancelled, "a stop was requested"};
  EXPECT_EQ(level_of({.kind = Kind::unavailable, .error = &stopped}), Level::info);
}

TEST_F(LoggerTest, StoppedWriteIsAWarningOnlyIfItsOutcomeIsUnknown) {
  const Error stopped{Errc::cancelled, "a stop was requested"};
  EXPECT_EQ(level_of({.kind = Kind::write_refused, .error = &stopped}), Level::info);
  EXPECT_EQ(level_of({.kind = Kind::write_unknown, .error = &stopped}), Level::warning);
}

TEST_F(LoggerTest, EventsBelowTheThresholdAreLeftOut) {
  const auto logged_by = [this](Logger logger) {
    lines.clear();
    for (const Kind kind : {Kind::renewed, Kind::acquired, Kind::unknown, Kind::lost}) logger.on_event({.kind = kind});
    return lines;
  };
  EXPECT_EQ(logged_by(*make_logger(Level::debug)), (Lines{"renewed", "acquired", "unknown", "lost"}));
  EXPECT_EQ(logged_by(*make_logger(Level::warning)), (Lines{"unknown", "lost"}));
  EXPECT_EQ(logged_by(*make_logger(Level::error)), Lines{"lost"});
  const Logger by_default([this](Level, std::string_view line) { lines.emplace_back(line); });
  EXPECT_EQ(logged_by(by_default), (Lines{"acquired", "unknown", "lost"}));
}

TEST_F(LoggerTest, EmptySinkIsRefused) { EXPECT_THROW(Logger{nullptr}, std::invalid_argument); }

TEST_F(LoggerTest, ThrowingSinkDisturbsNeitherTheCallNorOtherObservers) {
  const auto throwing = std::make_shared<Logger>([](Level, std::string_view) { throw 1; });
  const Client client("memory:", {.observer = {throwing, make_logger()}});
  auto lease = client.try_acquire<Lease>("job");
  EXPECT_EQ(lease->release(), ReleaseOutcome::released);
  EXPECT_EQ(first_words(), (Lines{"acquired", "released"}));
}

TEST_F(LoggerTest, ClientLogsFenceHolderAndLabel) {
  ManualClock clock;
  const Client client("memory:log", {.key_prefix = "app:", .observer = make_logger(), .clock = &clock});
  auto lease = client.try_acquire<Lease>("job", {.label = "first run"});
  (void)client.try_acquire<Lease>("job", {.label = "second run"});
  const std::string fence = " fence=" + std::to_string(to_integer(lease->fencing_token().value()));
  const std::string who = " holder=" + client.inspect("job").value().holders.at(0).holder + R"( label="first run")";
  clock.advance(2s);
  lease->release();
  const std::string where = R"( key="job" server=memory:log)";
  EXPECT_EQ(lines, (Lines{"acquired" + where + fence + who, "busy" + where + who,
                          "released" + where + fence + who + " held=2000.000ms"}));
}

TEST_F(LoggerTest, NoLineHasThePassword) {
  const Client client("unix://app:hunter2@/nonexistent/socket", {.observer = make_logger()});
  (void)client.try_acquire<Lease>("job");
  EXPECT_EQ(first_words(), (Lines{"connect_failed", "unavailable"}));
  for (const std::string& line : lines) EXPECT_EQ(line.find("hunter2"), line.npos) << line;
}

using SeveralObservers = LoggerTest;

TEST_F(SeveralObservers, EachGetsEveryEventInTheOrderOfTheList) {
  const auto metrics = std::make_shared<Metrics>();
  const Client client("memory:",
                      {.observer = {make_logger(Level::info, "1:"), metrics, make_logger(Level::info, "2:")}});
  (void)client.try_acquire<Lease>("job");
  EXPECT_EQ(first_words(), (Lines{"1:acquired", "2:acquired", "1:released", "2:released"}));
  EXPECT_EQ(metrics->snapshot().released, 1U);
}

TEST_F(SeveralObservers, NullOnesAreLeftOut) {
  const std::shared_ptr<Metrics> none;
  (void)Client("memory:", {.observer = none}).try_acquire<Lease>("job");
  (void)Client("memory:", {.observer = {nullptr, none}}).try_acquire<Lease>("job");
  (void)Client("memory:", {.observer = {none, make_logger(), nullptr}}).try_acquire<Lease>("job");
  EXPECT_EQ(first_words(), (Lines{"acquired", "released"}));
}

TEST_F(SeveralObservers, EachGetsTheEventsOfTheBackground) {
  const auto first = std::make_shared<Metrics>(), second = std::make_shared<Metrics>();
  ManualClock clock;
  {
    const Client client("memory:", {.observer = {first, second}, .clock = &clock});
    const Guard guard(client, "job", {.renew = false});
    clock.advance(1h);
    ASSERT_TRUE(eventually([&] { return second->snapshot().lost_by_deadline == 1; }));
  }
  EXPECT_EQ(first->snapshot().lost_by_deadline, 1U);
  EXPECT_EQ(first.use_count() + second.use_count(), 2) << "the Client has kept an observer";
}

}  // namespace
}  // namespace redlease
