// Tests that neither std::format nor fmt prints an owner token.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <format>
#include <string>
#include <vector>

#include "redlease/redlease.hpp"

namespace redlease {
namespace {

template <class... Types>
constexpr bool none_is_formattable = (... && (!std::formattable<Types, char> && !fmt::is_formattable<Types>::value));

// These are the types that hold an owner token.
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

}  // namespace
}  // namespace redlease
