// Tests the value types Commands and CommandReply.
#include <bit>
#include <cmath>
#include <cstdint>
#include <format>
#include <limits>
#include <random>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "data_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using WordLists = std::vector<std::vector<std::string>>;

template <class Word>
concept IsWord = requires(Word word) { Commands{{"SET", "key", word}}; };
static_assert(IsWord<std::string> && IsWord<std::string_view> && IsWord<std::size_t> && IsWord<std::uint8_t>);
static_assert(IsWord<double> && IsWord<float>);
static_assert(!IsWord<bool> && !IsWord<char> && !IsWord<long double> && !IsWord<std::nullptr_t>);

template <class Text>
concept MakesCommandsWithOnePairOfBraces = requires(Text word) { Commands{word, word}; };
static_assert(!MakesCommandsWithOnePairOfBraces<const char*>);

template <class Text>
concept TakesOnePairOfBracesTooMany = requires(Text word, Commands list) { list.push_back({{word, word}}); } ||
                                      requires(Text word) { Commands({{{word, word}}, {{word, word}}}); };
static_assert(!TakesOnePairOfBracesTooMany<const char*>);

TEST(CommandWords, MayBeStringsViewsAndIntegers) {
  const std::string bytes("a\0b", 3);
  Commands commands{{"MSET", bytes, std::string_view(bytes), "", 0},
                    {std::numeric_limits<std::int64_t>::min(), std::numeric_limits<std::uint64_t>::max()}};
  commands.push_back({"GET", "key"});
  commands.push_back(std::vector<std::string>{"DEL", "a", "b"});
  const WordLists expected{{"MSET", bytes, bytes, "", "0"},
                           {"-9223372036854775808", "18446744073709551615"},
                           {"GET", "key"},
                           {"DEL", "a", "b"}};
  EXPECT_EQ(WordLists(commands.begin(), commands.end()), expected);
  EXPECT_EQ(commands, Commands(expected));
  const char* const unset = nullptr;
  EXPECT_THROW(commands.push_back({"GET", unset}), std::invalid_argument);
}

TEST(CommandWords, DoubleIsShortAndIsNotNan) {
  const double infinity = std::numeric_limits<double>::infinity();
  EXPECT_EQ((Commands{{0.1, 2.5e-7, 100'000.0, 1e15, 1.5F, -infinity}}),
            (Commands{{"0.1", "2.5e-07", "100000", "1000000000000000", "1.5", "-inf"}}));
  EXPECT_THROW((Commands{{"SET", "key", std::numeric_limits<double>::quiet_NaN()}}), std::invalid_argument);
}

TEST(CommandWords, DoubleReadsBackExactly) {
  using Limits = std::numeric_limits<double>;
  std::vector numbers{-0.0, -Limits::min(), Limits::lowest(), Limits::denorm_min(), Limits::infinity()};
  std::mt19937_64 bits(1);
  while (numbers.size() < 10'000) {
    if (const auto number = std::bit_cast<double>(bits()); !std::isnan(number)) numbers.push_back(number);
  }
  for (const double number : numbers) {
    const CommandReply reply = Commands{{number}}.begin()->front();
    ASSERT_EQ(std::bit_cast<std::uint64_t>(reply.number()), std::bit_cast<std::uint64_t>(number)) << reply;
  }
}

TEST(CommandReplies, IntegerEqualsItsDecimalText) {
  EXPECT_TRUE(CommandReply("1") == 1 && 1 == CommandReply("1"));
  EXPECT_TRUE(CommandReply(-7) == "-7" && "-7" == CommandReply(-7));
  EXPECT_EQ(CommandReply::from_array({1, "2"}), CommandReply::from_array({"1", 2}));
  EXPECT_EQ(CommandReply("18446744073709551615"), std::numeric_limits<std::uint64_t>::max());
  EXPECT_NE(CommandReply(-1), std::numeric_limits<std::uint64_t>::max());
  for (const CommandReply& other :
       Replies{1, "1", "", "00", "-0", "0.0", " 0", std::nullopt, CommandReply::from_array({}),
               CommandReply::from_array({0}), CommandReply::from_error("0")}) {
    EXPECT_NE(other, 0);
    EXPECT_NE(CommandReply("0"), other);
  }
}

TEST(CommandReplies, ReadAsDouble) {
  EXPECT_EQ(CommandReply(-5).number(), -5.0);
  EXPECT_EQ(CommandReply("12.5").number_or(7), 12.5);
  EXPECT_EQ(CommandReply().number_or(0.5), 0.5);
  for (const CommandReply& reply : Replies{std::nullopt, "", "nan", "1,5", " 5", "5 secret", "0x10", "1e999",
                                           CommandReply::from_array({5}), CommandReply::from_error("5")})
    EXPECT_THROW((void)reply.number(), std::system_error) << reply;
}

TEST(CommandReplies, OnlyAnArrayOfPairsHasFields) {
  EXPECT_TRUE(CommandReply().fields().empty());
  for (const CommandReply& reply :
       Replies{"ab", 2, CommandReply::from_array({"a", 1, "b"}), CommandReply::from_array({std::nullopt, 1})})
    EXPECT_THROW((void)reply.fields(), std::system_error) << reply;
}

TEST(CommandReplies, ArePrinted) {
  EXPECT_EQ(std::format("{} {:>3} {:?}", CommandReply("a\n"), CommandReply(-5), CommandReply("a\n")),
            "a\n  -5 \"a\\n\"");
  const auto array =
      CommandReply::from_array({std::nullopt, CommandReply::from_array({1, "a"}), CommandReply::from_error("why")});
  EXPECT_EQ(std::format("{}", array), "[(nil), [1, a], (error) why]");
  EXPECT_EQ(std::format("{}", Replies{1, "a"}), R"(["1", "a"])");
}

TEST(CommandReplies, StoredNumbersAndHashesComeBackFromAServer) {
  const RedisServer server;
  const Client client(server.unix_url());
  const auto lease = client.acquire("lock", unhurried);
  const double third = 1.0 / 3;
  const Commands writes{
      {"SET", "paid", 1}, {"HSET", "cart", "tea", 2.5e-7}, {"ZADD", "prices", third, "b", -1e300, "a"}};
  EXPECT_EQ(client.write(lease, writes).value().at(1).kind(), CommandReply::Kind::integer);
  const Replies old =
      client.read(lease, {{"GET", "paid"}, {"HGETALL", "cart"}, {"ZRANGE", "prices", 0, -1, "WITHSCORES"}}).value();
  EXPECT_EQ(old[0].kind(), CommandReply::Kind::text);
  EXPECT_EQ(old[0], 1);
  std::vector<std::pair<std::string, double>> found;
  for (const CommandReply& reply : {old[1], old[2]}) {
    for (const auto& [name, value] : reply.fields()) found.emplace_back(name, value.number());
  }
  EXPECT_EQ(found, (decltype(found){{"tea", 2.5e-7}, {"a", -1e300}, {"b", third}}));
}

TEST(CommandReplies, ReadAsTextNumberNilOrArray) {
  EXPECT_EQ(CommandReply(-5).text(), "-5");
  EXPECT_EQ(CommandReply("9223372036854775807").integer(), std::numeric_limits<std::int64_t>::max());
  EXPECT_EQ(CommandReply("").text_or("missing"), "");
  EXPECT_EQ(CommandReply("0").integer_or(7), 0);
  const CommandReply nil;
  EXPECT_TRUE(nil.is_nil());
  EXPECT_EQ(nil.text_or("missing"), "missing");
  EXPECT_EQ(nil.integer_or(7), 7);
  EXPECT_TRUE(nil.array().empty());
  EXPECT_EQ(CommandReply::from_array({1, "a"}).array(), (Replies{1, "a"}));
}

TEST(CommandReplies, NothingElseCountsAsANumber) {
  for (const CommandReply& reply : Replies{"", "12.5", "1e3", " 5", "5 secret", "9223372036854775808",
                                           CommandReply::from_array({5}), CommandReply::from_error("5")}) {
    try {
      ADD_FAILURE() << reply.integer_or(0);
    } catch (const std::system_error& error) {
      EXPECT_EQ(error.code(), Errc::bad_reply);
      EXPECT_FALSE(contains(error.what(), "secret"));
    }
  }
  EXPECT_THROW((void)CommandReply().integer(), std::system_error);
  EXPECT_THROW((void)CommandReply().text(), std::system_error);
  EXPECT_THROW((void)CommandReply("a").array(), std::system_error);
}

}  // namespace
}  // namespace redlease
