#include "redlease/detail/resp/request_id.hpp"

#include <gtest/gtest.h>

namespace redlease::inline v0::detail {
namespace {

Reply parsed(std::string_view bytes) {
  ReplyReader reader;
  reader.feed(bytes);
  EXPECT_EQ(reader.next(), ReplyReader::State::ready) << bytes;
  return reader.reply();
}

TEST(RequestId, IsRemovedFromEachKindOfResult) {
  Reply integer = parsed("$5\r\n42:-1\r\n"), text = parsed("$6\r\n42 a b\r\n"),
        array = parsed("*2\r\n:0\r\n$2\r\n42\r\n");
  ASSERT_TRUE(strip_request_id(integer, 42) && strip_request_id(text, 42) && strip_request_id(array, 42));
  EXPECT_EQ(integer.kind, Reply::Kind::integer);
  EXPECT_EQ(integer.integer, -1);
  EXPECT_EQ(text.text, "a b");
  EXPECT_EQ(array.elements, 1U);
  Reply one = parsed("$2\r\n42\r\n");
  ASSERT_TRUE(strip_request_id(one, 42));
  EXPECT_EQ(one.integer, 1);
}

TEST(RequestId, ReplyToAnotherRequestIsNoticed) {
  for (const char* const bytes :
       {"$4\r\n41:1\r\n", "$5\r\n421:1\r\n", "$4\r\n41 a\r\n", "$2\r\n41\r\n", "$4\r\n42:x\r\n", "$4\r\n42x1\r\n",
        "*2\r\n:0\r\n$2\r\n41\r\n", "*0\r\n", ":42\r\n", "+42:1\r\n", "$-1\r\n",
        "-ERR unknown command 'next', with args beginning with: 'job'\r\n", "-ERR unknown command `next`\r\n"}) {
    Reply reply = parsed(bytes);
    EXPECT_FALSE(strip_request_id(reply, 42)) << bytes;
  }
}

TEST(RequestId, RefusalOfAScriptNeedsNone) {
  for (const char* const bytes : {"-NOSCRIPT none\r\n", "-ERR unknown command 'EVALSHA'\r\n",
                                  "-ERR unknown command\r\n", "-ERR unknown command `eval`, with args\r\n"}) {
    Reply reply = parsed(bytes);
    EXPECT_TRUE(strip_request_id(reply, 42)) << bytes;
  }
}

}  // namespace
}  // namespace redlease::inline v0::detail
