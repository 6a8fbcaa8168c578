// Tests that a Client detects when the program is linked with a different version of hiredis than the headers that it
// was compiled with. The function below replaces the one in hiredis to simulate that.
#include <gtest/gtest.h>
#include <hiredis/hiredis.h>

#include <cstdlib>
#include <stdexcept>
#include <string>

#include "redlease/client.hpp"

// In another version of hiredis, redisReader has a different layout. This imitation returns a zeroed reader, so the
// pointer to the reply functions is not where the headers expect it.
extern "C" redisReader* redisReaderCreateWithFunctions(redisReplyObjectFunctions*) {
  return static_cast<redisReader*>(std::calloc(1, sizeof(redisReader)));
}

namespace redlease::inline v0 {
namespace {

TEST(OtherHiredis, HiredisMismatchIsDetectedAtClientConstruction) {
  for (const char* url : {"redis://127.0.0.1:1", "quorum:redis://127.0.0.1:1,redis://127.0.0.1:2,redis://127.0.0.1:3",
                          "redis+sentinel://127.0.0.1:1/name", "redis+cluster://127.0.0.1:1"}) {
    try {
      const Client client(url);
      ADD_FAILURE() << url;
    } catch (const std::runtime_error& error) {
      EXPECT_NE(std::string(error.what()).find("another hiredis"), std::string::npos) << error.what();
    }
  }
}

}  // namespace
}  // namespace redlease::inline v0
