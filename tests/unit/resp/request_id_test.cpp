// Tests the request ID that each script returns with its result, which shows whether a reply belongs to its request.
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

TEST(RequestId, IsRemovedFromAResult) {
  Reply result = parsed("*2\r\n$4\r\ngone\r\n$2\r\n42\r\n");
  ASSERT_TRUE(strip_request_id(result, 42));
  EXPECT_EQ(result.elements, 1U);
}

TEST(RequestId, ReplyToAnotherRequestIsNoticed) {
  for (const char* const bytes :
       {"$2\r\n42\r\n", "*1\r\n$3\r\n421\r\n", "*1\r\n$3\r\n42x\r\n", "*2\r\n$2\r\n42\r\n:0\r\n",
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
