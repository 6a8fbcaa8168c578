// Tests the error codes, Result, and the exceptions AcquireError and LeaseLost.
#include "redlease/error.hpp"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace redlease {
namespace {

const std::error_category& category() { return make_error_code(Errc::busy).category(); }

TEST(Errc, ErrcHasItsOwnErrorCategory) {
  const std::error_code code = Errc::denied;
  EXPECT_EQ(code.category(), category());
  EXPECT_STREQ(code.category().name(), "redlease");
  EXPECT_EQ(code, Errc::denied);
  EXPECT_NE(code, Errc::busy);
  EXPECT_NE(code, std::error_code(code.value(), std::generic_category()));
}

TEST(Errc, EveryCodeHasADistinctMessage) {
  std::set<std::string> seen;
  for (int code = static_cast<int>(Errc::busy); code <= static_cast<int>(Errc::unconfirmed); ++code) {
    const std::string message = category().message(code);
    EXPECT_EQ(message.find("unknown redlease error"), std::string::npos) << code;
    EXPECT_TRUE(seen.insert(message).second) << "said twice: " << message;
  }
}

TEST(Errc, UnknownCodeIsReportedByNumber) {
  EXPECT_EQ(category().message(999), "unknown redlease error 999");
  EXPECT_EQ(category().message(0), "unknown redlease error 0");
}

TEST(Errc, ErrcComparesWithStandardErrors) {
  const std::map<Errc, std::errc> alike{
      {Errc::busy, std::errc::device_or_resource_busy},
      {Errc::timed_out, std::errc::timed_out},
      {Errc::cancelled, std::errc::operation_canceled},
      {Errc::resolve_failed, std::errc::host_unreachable},
      {Errc::connect_failed, std::errc::connection_refused},
      {Errc::connection_closed, std::errc::connection_reset},
      {Errc::denied, std::errc::permission_denied},
      {Errc::unsupported, std::errc::not_supported},
      {Errc::not_ready, std::errc::resource_unavailable_try_again},
      {Errc::overloaded, std::errc::resource_unavailable_try_again},
  };
  for (const auto& [code, standard] : alike) EXPECT_EQ(make_error_code(code), standard);
  EXPECT_EQ(make_error_code(Errc::lost).default_error_condition().category(), category());
}

// A program that retries until the error is final would otherwise write twice, or loop for ever under a lost lease.
TEST(Error, WriteThatHasRunOrLacksItsLeaseIsFinal) {
  EXPECT_TRUE((Error{Errc::command_failed, ""}.is_final()));
  EXPECT_TRUE((Error{Errc::unconfirmed, ""}.is_final()));
  EXPECT_TRUE((Error{.code = Errc::lost, .detail = "", .needs_new_lease = true}.is_final()));
  EXPECT_FALSE((Error{Errc::lost, ""}.is_final()));
}

TEST(Result, ResultReturnsValueOrThrowsError) {
  Result<int> good = 7;
  EXPECT_TRUE(good.has_value());
  EXPECT_EQ(good.value(), 7);
  EXPECT_THROW((void)good.error(), std::bad_variant_access);

  const Result<bool> bad = Error{Errc::not_a_lease, "key \"k\" holds a list"};
  EXPECT_FALSE(bad.has_value());
  EXPECT_EQ(bad.error().code, Errc::not_a_lease);
  try {
    (void)bad.value();
    FAIL() << "no exception";
  } catch (const std::system_error& e) {
    EXPECT_EQ(e.code(), Errc::not_a_lease);
    EXPECT_STREQ(e.what(), "key \"k\" holds a list");
  }
}

TEST(Result, ValueOfTemporaryResultDoesNotDangle) {
  struct Items {
    std::array<int, 2> all{1, 2};
    std::shared_ptr<int> alive{std::make_shared<int>()};
  };
  std::weak_ptr<int> alive;
  const auto make = [&alive] {
    Items items;
    alive = items.alive;
    return Result<Items>(std::move(items));
  };
  for ([[maybe_unused]] const int item : make().value().all) EXPECT_FALSE(alive.expired());
}

TEST(AcquireError, AcquireErrorKeepsOutcomeCodeAndDetail) {
  const AcquireError error(AcquireOutcome::unavailable, {Errc::not_ready, "redis://h: LOADING"});
  EXPECT_EQ(error.outcome(), AcquireOutcome::unavailable);
  EXPECT_EQ(error.code(), Errc::not_ready);
  EXPECT_STREQ(error.what(), "redis://h: LOADING");
}

TEST(LeaseLost, LeaseLostKeepsCodeAndDetail) {
  const LeaseLost lost({Errc::lost, "lease \"k\""});
  EXPECT_EQ(lost.code(), Errc::lost);
  EXPECT_STREQ(lost.what(), "lease \"k\"");
}

}  // namespace
}  // namespace redlease
