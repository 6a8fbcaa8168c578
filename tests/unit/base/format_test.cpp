// Tests that enums and fencing tokens are printed in the same way by streams, fmt and std::format.
#include "redlease/format.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <format>
#include <iomanip>
#include <sstream>
#include <string>

#include "redlease/endpoint.hpp"
#include "redlease/observer.hpp"
#include "redlease/once.hpp"

namespace redlease {
namespace {

template <class Value>
void expect_printed_as(Value value, const std::string& text) {
  const std::string padded = std::string(24 - text.size(), ' ') + text;
  std::ostringstream stream;
  stream << value << std::setw(24) << value;
  EXPECT_EQ(stream.str(), text + padded);
  EXPECT_EQ(fmt::format("{0}{0:>24}", value), text + padded);
  EXPECT_EQ(std::format("{0}{0:>24}", value), text + padded);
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
               "overloaded command_failed unconfirmed");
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

}  // namespace
}  // namespace redlease
