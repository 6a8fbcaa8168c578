#pragma once
#include <string_view>

namespace redlease::inline v0::detail {

// A Lua script and its SHA-1 in lower-case hexadecimal, by which a server finds a script that it has cached.
class Script {
 public:
  consteval Script(std::string_view source, std::string_view sha) : source_(source), sha_(sha) {}
  constexpr std::string_view source() const noexcept { return source_; }
  constexpr std::string_view sha() const noexcept { return sha_; }

 private:
  std::string_view source_, sha_;
};

}  // namespace redlease::inline v0::detail
