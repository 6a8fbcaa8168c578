// Tests the library's own SHA-1 implementation against OpenSSL's.
#include "redlease/detail/base/sha1.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>
#include <openssl/sha.h>

#include <array>
#include <string>
#include <string_view>

namespace redlease::detail {
namespace {

// The sizes cover several of SHA-1's 64-byte blocks, because the padding changes near the end of a block.
TEST(Sha1, AgreesWithOpenSslForEachSizeAndSplit) {
  std::string text;
  for (std::size_t size = 0; size < 300; ++size) {
    std::array<unsigned char, SHA_DIGEST_LENGTH> expected{};
    SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), expected.data());
    const std::string_view whole = text;
    const auto hex = sha1_hex({whole.substr(0, size / 3), "", whole.substr(size / 3)});
    ASSERT_EQ(std::string(hex.begin(), hex.end()), fmt::format("{:02x}", fmt::join(expected, ""))) << size;
    text += static_cast<char>(size * 37);
  }
}

}  // namespace
}  // namespace redlease::detail
