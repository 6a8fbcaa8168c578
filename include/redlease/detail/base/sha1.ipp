#include "redlease/detail/base/sha1.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>

namespace redlease::inline v0::detail {
namespace {

class Sha1 {
 public:
  void add(std::uint8_t byte) noexcept {
    std::uint32_t& word = schedule_[size_ % block_size / 4];
    word = (word << 8U) | byte;
    ++size_;
    if (size_ % block_size == 0) compress();
  }

  // Pads the message with a single 1 bit and zeros, so that its length in bits ends a block. Returns the digest.
  std::array<std::uint32_t, 5> finish() noexcept {
    const std::uint64_t bits = size_ * 8;
    add(0x80);
    while (size_ % block_size != block_size - 8) add(0);
    for (int shift = 56; shift >= 0; shift -= 8) add(static_cast<std::uint8_t>(bits >> shift));
    return state_;
  }

 private:
  static constexpr std::size_t block_size = 64;

  // Mixes a complete block into the state. The names of the variables are those of section 6.1.2 of the standard.
  void compress() noexcept {
    std::array<std::uint32_t, 80>& w = schedule_;
    for (std::size_t t = 16; t < 80; ++t) w[t] = std::rotl(w[t - 3] ^ w[t - 8] ^ w[t - 14] ^ w[t - 16], 1);
    std::array<std::uint32_t, 5> working = state_;
    const auto step = [&](std::size_t t, std::uint32_t f, std::uint32_t k) {
      const auto [a, b, c, d, e] = working;
      working = {std::rotl(a, 5) + f + e + k + w[t], a, std::rotl(b, 30), c, d};
    };
    const std::uint32_t& b = working[1];
    const std::uint32_t& c = working[2];
    const std::uint32_t& d = working[3];
    for (std::size_t t = 0; t < 20; ++t) step(t, (b & c) | (~b & d), 0x5a827999);
    for (std::size_t t = 20; t < 40; ++t) step(t, b ^ c ^ d, 0x6ed9eba1);
    for (std::size_t t = 40; t < 60; ++t) step(t, (b & c) | (b & d) | (c & d), 0x8f1bbcdc);
    for (std::size_t t = 60; t < 80; ++t) step(t, b ^ c ^ d, 0xca62c1d6);
    for (std::size_t i = 0; i < state_.size(); ++i) state_[i] += working[i];
  }

  std::array<std::uint32_t, 5> state_{0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
  std::array<std::uint32_t, 80> schedule_{};  // its first 16 words collect the current block
  std::uint64_t size_{0};                     // how many bytes have been added
};

}  // namespace

std::array<char, 40> sha1_hex(std::initializer_list<std::string_view> parts) noexcept {
  Sha1 hash;
  for (const std::string_view part : parts) {
    for (const char byte : part) hash.add(static_cast<std::uint8_t>(byte));
  }
  constexpr std::string_view digits = "0123456789abcdef";
  std::array<char, 40> hex{};
  std::size_t size = 0;
  for (const std::uint32_t word : hash.finish()) {
    for (int shift = 28; shift >= 0; shift -= 4) hex[size++] = digits[(word >> shift) & 0xfU];
  }
  return hex;
}

}  // namespace redlease::inline v0::detail
