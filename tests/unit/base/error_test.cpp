// Tests the error codes, Result, and the exceptions AcquireError and LeaseLost.
#include "redlease/error.hpp"

#include <gtest/gtest.h>

#include <array>
#include <expected>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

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
  for (int code = static_cast<int>(Errc::busy); code <= static_cast<int>(Errc::key_expired); ++code) {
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
  EXPECT_TRUE((Error{.code = Errc::unknown_outcome, .detail = "", .may_have_written = true}.is_final()));
  EXPECT_FALSE((Error{Errc::unknown_outcome, ""}.is_final()));
}

TEST(Result, ErrorIsTransformedIntoAStatus) {
  const auto status_of = [](const Error& error) { return error.code == Errc::busy ? 409 : 503; };
  const Result<std::string> busy = Error{Errc::busy, "held"};
  EXPECT_EQ(busy.transform_error(status_of).error(), 409);
  EXPECT_EQ(*Result<std::unique_ptr<int>>(std::make_unique<int>(7)).transform_error(status_of).value(), 7);
  const Result<std::string> reworded =
      busy.transform_error([](const Error& error) { return Error{error.code, "later"}; });
  EXPECT_EQ(reworded.error().detail, "later");
}

TEST(Result, ResultReturnsValueOrThrowsError) {
  Result<int> good = 7;
  EXPECT_TRUE(good.has_value());
  EXPECT_EQ(good.value(), 7);
  EXPECT_FALSE(good.error().code);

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

const Error denied{Errc::denied, "no"};

static_assert(!std::is_constructible_v<bool, Result<bool>>);
static_assert(!std::is_constructible_v<Result<bool>, std::expected<int, Error>>);

TEST(Result, ConvertsFromAndToExpected) {
  using Expected = std::expected<bool, Error>;
  for (const bool value : {false, true}) {
    const Result<bool> result = Expected(value);
    EXPECT_EQ(result.value(), value);
    EXPECT_EQ(Expected(result).value(), value);
  }

  // The error must not turn into the value, however the conversion is written.
  const Result<bool> failed = std::expected<bool, Error>::unexpected_type(denied);
  const Expected copied = failed;
  Expected assigned;
  assigned = failed;
  for (const Expected& each : {copied, assigned, Expected(failed), Expected{Result<bool>(denied)}}) {
    ASSERT_FALSE(each.has_value());
    EXPECT_EQ(Result<bool>(each).error().detail, "no");
  }
}

TEST(Result, ValueOrGivesTheFallbackOnlyForAnError) {
  EXPECT_FALSE(Result<bool>(false).value_or(true));
  EXPECT_EQ(Result<std::string>(denied).value_or("none"), "none");
  EXPECT_EQ(Result<std::string>(denied).value_or({}), "");
}

TEST(Result, ChainStopsAtTheFirstError) {
  int calls = 0;
  const auto halve = [&calls](int number) -> Result<int> {
    ++calls;
    if (number % 2 != 0) return denied;
    return number / 2;
  };
  const auto text = [](int number) { return std::to_string(number); };
  EXPECT_EQ(halve(12).and_then(halve).transform(text).value(), "3");
  EXPECT_EQ(halve(3).and_then(halve).transform(text).error().code, Errc::denied);
  EXPECT_EQ(calls, 3);

  const Result<Unit> done = halve(2).transform([&calls](int) { calls = 0; });
  EXPECT_TRUE(done.has_value());
  EXPECT_EQ(calls, 0);
}

TEST(Result, ChainsWithExpectedInBothDirections) {
  const auto expected = [](int number) { return std::expected<int, Error>(number + 1); };
  EXPECT_EQ(Result<int>(1).and_then(expected).value(), 2);
  EXPECT_EQ(Result<int>(denied).and_then(expected).error().code, Errc::denied);
  const auto result = [](int number) { return Result<int>(number + 1); };
  EXPECT_EQ(Result<int>(expected(1)).and_then(result).value(), 3);
}

TEST(Result, OrElseRecoversOnlyFromAnError) {
  const auto recover = [](const Error& error) { return error.detail; };
  EXPECT_EQ(Result<std::string>(denied).or_else(recover).value(), "no");
  EXPECT_EQ(Result<std::string>(std::string("yes")).or_else(recover).value(), "yes");
}

TEST(Result, MovesOnlyOutOfATemporary) {
  using Pointer = std::unique_ptr<int>;
  const std::expected<Pointer, Error> moved =
      Result<Pointer>(std::make_unique<int>(7))
          .transform([](Pointer same) { return same; })
          .and_then([](Pointer same) { return Result<Pointer>(std::move(same)); })
          .or_else([](const Error&) { return Pointer(); });
  EXPECT_EQ(*moved.value(), 7);

  const std::string text(100, 'x');
  Result<std::string> kept = text;
  EXPECT_EQ(kept.value_or(""), text);
  EXPECT_EQ(kept.transform([](std::string copy) { return copy; }).value(), text);
  EXPECT_EQ(kept.and_then([](std::string copy) { return Result<std::string>(std::move(copy)); }).value(), text);
  EXPECT_EQ(kept.or_else([](const Error& error) { return error; }).value(), text);
  EXPECT_EQ(kept.value(), text);
}

static_assert(std::is_nothrow_copy_constructible_v<AcquireError>);

TEST(AcquireError, GivesItsError) {
  EXPECT_TRUE(AcquireError(AcquireOutcome::unavailable, denied).error().is_final());
  const AcquireError busy(AcquireOutcome::busy, {Errc::busy, "held"});
  EXPECT_FALSE(busy.error().is_final());
  EXPECT_EQ(busy.error().detail, "held");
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
