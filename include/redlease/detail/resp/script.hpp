#pragma once
// Describes a Lua script to the Encoder. The scripts themselves are constants in backend/redis/scripts.hpp, which any
// thread may read.
#include <cstdint>
#include <string_view>

namespace redlease::inline v0::detail {

// A Lua script and its SHA-1 in lower-case hexadecimal, by which a server finds a script that it has cached.
class Script {
 public:
  // `number` chooses the script's bit in the sets that record which scripts a server has. It must be below 32, and
  // different for each script.
  consteval Script(unsigned number, std::string_view source, std::string_view sha)
      : bit_(1U << number), source_(source), sha_(sha) {}
  constexpr std::uint32_t bit() const noexcept { return bit_; }
  constexpr std::string_view source() const noexcept { return source_; }
  constexpr std::string_view sha() const noexcept { return sha_; }

 private:
  std::uint32_t bit_;
  std::string_view source_, sha_;
};

}  // namespace redlease::inline v0::detail
