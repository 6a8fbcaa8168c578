// Tests that the library's types are printed in the same way by streams, fmt and std::format.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <format>
#include <iomanip>
#include <sstream>
#include <string>

#include "redlease/redlease.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

template <class Value>
void expect_printed_as(const Value& value, const std::string& text) {
  const std::string padded = std::string(99 - text.size(), ' ') + text;
  std::ostringstream stream;
  stream << value << std::setw(99) << value;
  EXPECT_EQ(stream.str(), text + padded);
  EXPECT_EQ(fmt::format("{0}{0:>99}", value), text + padded);
  EXPECT_EQ(std::format("{0}{0:>99}", value), text + padded);
}

// Checks that the enumerators from `first` on are printed as the space-separated `names`, and that the value after the
// last one is printed as "?".
template <class Enum>
void expect_names(Enum first, const std::string& names) {
  std::istringstream words(names + " ?");
  auto number = static_cast<int>(first);
  for (std::string name; words >> name;) expect_printed_as(static_cast<Enum>(number++), name);
}

TEST(Format, OutcomesPrintTheirNames) {
  expect_names(AcquireOutcome{}, "acquired busy unknown unavailable");
  expect_names(RenewOutcome{}, "renewed lost unknown unavailable");
  expect_names(ReleaseOutcome{}, "released not_held unknown unavailable");
  expect_names(LossCause{}, "deadline gone taken max_hold no_progress unknown_write");
  expect_names(Share::Kind{}, "exclusive semaphore reader");
  expect_names(Endpoint::Kind{}, "tcp tls unix_socket");
}

TEST(Format, RunStatesPrintTheirNames) {
  expect_names(RunState{}, "running succeeded failed interrupted");
  expect_names(OnceOutcome{},
               "succeeded failed lost succeeded_earlier failed_earlier interrupted_earlier superseded overrun busy "
               "unknown unavailable");
}

TEST(Format, ErrorCodesPrintTheirNames) {
  expect_names(Errc::busy,
               "busy unknown_outcome lost timed_out cancelled resolve_failed connect_failed connection_closed "
               "tls_failed denied not_ready not_a_lease no_quorum too_few_acks unsupported server_error bad_reply "
               "overloaded command_failed unconfirmed key_expired");
}

TEST(Format, EventKindsAndLevelsPrintTheirNames) {
  expect_names(Event::Kind{},
               "acquired busy unknown unavailable wait_started wait_ended renewed renew_failed lost released "
               "release_failed abandoned withdrawn withdraw_failed connected connect_failed polling eviction_risk "
               "tls_reload_failed stalled dropped "
               "run_succeeded run_failed run_interrupted stop_requested run_skipped "
               "write_refused write_failed write_unconfirmed write_unknown");
  expect_names(Logger::Level{}, "debug info warning error");
}

TEST(Format, FencesPrintAsNumbers) {
  expect_printed_as(FencingToken{1885276733643311}, "1885276733643311");
  expect_printed_as(SharedFence{1885276733643311}, "1885276733643311");
  EXPECT_EQ(fmt::format("{:#x} {:04}", FencingToken{255}, SharedFence{7}), "0xff 0007");
}

TEST(Format, ErrorPrintsItsDetailOrElseItsCode) {
  expect_printed_as(Error{Errc::denied, "the password is {wrong}"}, "the password is {wrong}");
  expect_printed_as(Error{Errc::denied, ""}, "the server denied access");
  expect_printed_as(Error{}, "no error");
}

TEST(Format, BusySaysWhoHoldsTheLeaseAndForHowLong) {
  expect_printed_as(Busy{1'200ms, "host:7 cron"}, R"(held by "host:7 cron" for another 1200 ms)");
  expect_printed_as(Busy{{}, ""}, "held by another without an expiry");
  expect_printed_as(Busy{5ms, "host:7", true}, R"(released by "host:7", but busy for another 5 ms)");
  expect_printed_as(Busy{5ms, "host:7", false, 3}, R"(held by "host:7" and 2 more for another 5 ms)");
  expect_printed_as(Busy{5ms, "", false, 30}, "held by 30 holders for another 5 ms");
  expect_printed_as(Busy{.remaining = {}, .holder = "", .may_be_data = true},
                    "data, or another library's lock without an expiry");
}

TEST(Format, LeaseInfoPrintsOneLine) {
  expect_printed_as(LeaseInfo{}, "free");
  expect_printed_as(LeaseInfo{.fence = FencingToken{9}, .last_holder = LeaseInfo::LastHolder{"host:7"}},
                    R"(free, last held by "host:7", fence 9)");
  expect_printed_as(
      LeaseInfo{
          .held = true, .remaining = 5ms, .fence = FencingToken{9}, .holders{{"host:7", "cron"}, {}}, .waiters = 4},
      R"(held by "host:7 cron" and 1 more for another 5 ms, fence 9, 4 waiting)");
  expect_printed_as(LeaseInfo{.held = true, .remaining = 5ms, .foreign = true},
                    "held by another library for another 5 ms");
}

TEST(Format, ControlCharactersAreEscaped) {
  const std::string forged = "a\nb\x1b[2J\xff";
  const std::string escaped = R"(a\x0ab\x1b[2J\xff)";
  expect_printed_as(LeaseKey(forged), escaped);
  expect_printed_as(Error{Errc::server_error, forged}, escaped);
  expect_printed_as(Busy{{}, forged}, "held by \"" + escaped + "\" without an expiry");
  expect_printed_as(LeaseInfo{.held = true, .holders{{"h:1", forged}}},
                    "held by \"h:1 " + escaped + "\" without an expiry");
  EXPECT_EQ(std::format("{}", LeaseKey("größe")), "größe");
}

}  // namespace
}  // namespace redlease
