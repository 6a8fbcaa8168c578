// Tests that neither std::format nor fmt prints an owner token.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <format>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "redlease/redlease.hpp"

namespace redlease {
namespace {

template <class... Types>
constexpr bool none_is_formattable = (... && (!std::formattable<Types, char> && !fmt::is_formattable<Types>::value));

// Besides GuardedCommand, these are the types that hold an owner token.
static_assert(none_is_formattable<OwnerToken, Guard::Grant, std::vector<Guard::Grant>, Lease, Guard, LeaseGuard,
                                  MultiLeaseGuard, BasicAcquireResult<Lease>, BasicAcquireResult<LeaseGuard>>);

TEST(TokenSecrecy, ReportsOfAHeldLeaseShowNoToken) {
  const Client client{"memory:"};
  const LeaseGuard guard{client, "lock"};
  const auto result = client.try_acquire("lock");
  ASSERT_NE(result.busy(), nullptr);
  const std::string text = std::format("{} {} {}", *result.busy(), result.error(), client.inspect("lock").value());
  EXPECT_TRUE(text.starts_with("held by ")) << text;
  const std::string& token = guard.token().str();
  EXPECT_FALSE(text.contains(token.substr(token.find('.') + 1))) << text;
}

class GuardedCommandFormat : public ::testing::Test {
 protected:
  const Client client{"memory:"};
  const LeaseGuard guard{client, "lock"};
  GuardedCommand write = if_held(guard, {{"HSET", "account", "balance", "95"}, {"RPUSH", "log", "paid 5"}});
};

TEST_F(GuardedCommandFormat, ShowsOnlyTheNamesOfItsCommands) {
  EXPECT_EQ(std::format("{}", write), R"(["HSET", "RPUSH"])");
  EXPECT_EQ(fmt::format("{}", write), R"(["HSET", "RPUSH"])");
  EXPECT_EQ(std::format("{}", if_held(guard, {})), "[]");
  EXPECT_EQ(fmt::format("{}", if_held(guard, {})), "[]");
}

TEST_F(GuardedCommandFormat, TakesTheSpecsOfARange) {
  EXPECT_EQ(std::format("{:n}", write), R"("HSET", "RPUSH")");
  EXPECT_EQ(std::format("{:*>{}:.1}", write, 8), "**[H, R]");
  EXPECT_EQ(fmt::format("{:n:.1}", write), "H, R");
}

TEST_F(GuardedCommandFormat, ShowsNoMoreInsideAContainer) {
  // The versions of fmt differ in whether they quote nested texts, so we compare with a nested list of the names.
  const auto nested = [](const auto& value) {
    return std::tuple(std::vector(2, value), std::map{std::pair(1, value)}, value);
  };
  const std::vector<std::string> names{"HSET", "RPUSH"};
  EXPECT_EQ(std::format("{}", nested(write)), std::format("{}", nested(names)));
  EXPECT_EQ(fmt::format("{}", nested(write)), fmt::format("{}", nested(names)));
}

}  // namespace
}  // namespace redlease
