#pragma once
// The error to report if there is no memory for a better one.
#include <memory>
#include <system_error>

#include "immortal.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// Short enough for a std::string to hold without allocating.
inline constexpr const char* out_of_memory = "out of memory";

struct OutOfMemory : Error {
  OutOfMemory() : Error{std::make_error_code(std::errc::not_enough_memory), out_of_memory} {}
};

// The Error that `make` returns, or one with this code if it throws.
template <class Make>
Error error_or(std::error_code code, Make make) noexcept {
  try {
    return make();
  } catch (...) {
    return {code, out_of_memory};
  }
}

// The Error that `make` returns, or an OutOfMemory if it throws.
template <class Make>
std::shared_ptr<const Error> shared_error(Make make) noexcept {
  try {
    return std::make_shared<const Error>(make());
  } catch (...) {
    return {std::shared_ptr<const Error>(), &immortal<OutOfMemory>()};  // no control block, so no allocation
  }
}

}  // namespace redlease::inline v0::detail
