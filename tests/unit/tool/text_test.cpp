// Tests how the tool escapes, measures, shortens and wraps untrusted text for display on a terminal.
#include "cli/base/text.hpp"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "cli/base/participant.hpp"

namespace redlease::cli {
namespace {

TEST(Text, PrintableTextIsUnchanged) {
  for (const char* text : {"", "nightly", R"(a \ "b")", "über", "u\u0308ber", "日本語", "🚀", "עברית"}) {
    EXPECT_EQ(printable(text), text);
  }
}

TEST(Text, InvisibleAndControlCharactersAreEscaped) {
  const std::vector<std::pair<std::string, std::string>> escaped{{"\x1b[31m", "\\x1b[31m"},
                                                                 {"a\nb\t", "a\\x0ab\\x09"},
                                                                 {"\x7f", "\\x7f"},
                                                                 {"\u0085", "\\u0085"},
                                                                 {"\u009b31m", "\\u009b31m"},
                                                                 {"\u00ad", "\\u00ad"},
                                                                 {"\u061c", "\\u061c"},
                                                                 {"\u200b", "\\u200b"},
                                                                 {"\u200f", "\\u200f"},
                                                                 {"\u2028", "\\u2028"},
                                                                 {"\u2029", "\\u2029"},
                                                                 {"\u202e", "\\u202e"},
                                                                 {"\u2060", "\\u2060"},
                                                                 {"\u2066", "\\u2066"},
                                                                 {"\u2069", "\\u2069"},
                                                                 {"\ufeff", "\\ufeff"},
                                                                 {"\uffff", "\\uffff"},
                                                                 {"\U000e0041", "\\U000e0041"},
                                                                 {"\xff", "\\xff"},
                                                                 {"\xe2\x80", "\\xe2\\x80"},
                                                                 {"\xc0\x80", "\\xc0\\x80"},
                                                                 {"\xed\xa0\x80", R"(\xed\xa0\x80)"},
                                                                 {"\xf4\x90\x80\x80", R"(\xf4\x90\x80\x80)"},
                                                                 {"\xf5", "\\xf5"}};
  for (const auto& [text, shown] : escaped) EXPECT_EQ(printable(text), shown);
}

TEST(Text, JsonEscapingPreservesText) {
  const nlohmann::json document{{"label", "ü \u202e\u2028\u009b\x7f\U000e0041\U0001f680 \n"}};
  const std::string shown = printable_json(document.dump(2));
  EXPECT_EQ(shown, "{\n  \"label\": \"ü \\u202e\\u2028\\u009b\\u007f\\udb40\\udc41\U0001f680 \\n\"\n}");
  EXPECT_EQ(nlohmann::json::parse(shown), document);
}

TEST(Text, TextWidthCountsColumnsNotBytes) {
  EXPECT_EQ(columns_of("nightly"), 7U);
  EXPECT_EQ(columns_of("über"), 4U);
  EXPECT_EQ(columns_of("u\u0308ber"), 4U);
  EXPECT_EQ(columns_of("日本"), 4U);
  EXPECT_EQ(columns_of("🚀⌚"), 4U);
  EXPECT_EQ(columns_of("\xff\xe3"), 2U);
}

TEST(Text, TextIsTruncatedAtCharacterBoundary) {
  EXPECT_EQ(fitted("nightly", 7), "nightly");
  EXPECT_EQ(fitted("nightly", 4), "nig…");
  EXPECT_EQ(fitted("日本語", 5), "日本…");
  EXPECT_EQ(fitted("日本語", 4), "日…");
  EXPECT_EQ(fitted("nightly", 1), "…");
  EXPECT_EQ(fitted("nightly", 0), "");
}

TEST(Text, ParticipantNameHasOneFormat) {
  EXPECT_EQ(participant("vm:1", "backup"), "vm:1 (backup)");
  EXPECT_EQ(participant("vm:1", ""), "vm:1");
  EXPECT_EQ(participant("vm:1 backup of all"), "vm:1 (backup of all)");
  EXPECT_EQ(participant("vm:1"), "vm:1");
  EXPECT_EQ(participant("another, not of this library"), "another, not of this library");
  EXPECT_EQ(participant("vm:1 \u202e"), "vm:1 (\\u202e)");
}

TEST(Text, CuttingTheMiddleKeepsBothEnds) {
  EXPECT_EQ(fitted_in_middle("order:123456", 12), "order:123456");
  EXPECT_EQ(fitted_in_middle("order:123456", 9), "orde…3456");
  EXPECT_EQ(fitted_in_middle("日本語の名前", 8), "日…名前");
}

TEST(Text, WrappingKeepsCommandsWhole) {
  EXPECT_EQ(wrapped("first run `CONFIG SET a b`, then wait", 2, 16), "first run\n  `CONFIG SET a b`,\n  then wait");
  EXPECT_EQ(wrapped("one two", 2, 0), "one two");
}

}  // namespace
}  // namespace redlease::cli
