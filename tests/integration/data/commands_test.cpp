// Tests the value types Commands and CommandReply.
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "data_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using WordLists = std::vector<std::vector<std::string>>;

template <class Word>
concept IsWord = requires(Word word) { Commands{{"SET", "key", word}}; };
static_assert(IsWord<std::string> && IsWord<std::string_view> && IsWord<std::size_t> && IsWord<std::uint8_t>);
static_assert(!IsWord<bool> && !IsWord<char> && !IsWord<double> && !IsWord<std::nullptr_t>);

template <class Text>
concept MakesCommandsWithOnePairOfBraces = requires(Text word) { Commands{word, word}; };
static_assert(!MakesCommandsWithOnePairOfBraces<const char*>);

template <class Text>
concept TakesOnePairOfBracesTooMany = requires(Text word, Commands list) { list.push_back({{word, word}}); } ||
                                      requires(Text word) { Commands({{{word, word}}, {{word, word}}}); } ||
                                      requires(Text word, const Lease& lease) { if_held(lease, {{{word, word}}}); };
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
