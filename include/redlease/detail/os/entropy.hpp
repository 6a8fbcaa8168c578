#pragma once
#include <unistd.h>
#ifdef __APPLE__
#include <sys/random.h>
#endif

#include <cerrno>
#include <span>
#include <system_error>

namespace redlease::inline v0::detail {

// Fills up to 256 bytes from the kernel's generator, so a forked child never repeats its parent.
[[nodiscard]] inline std::error_code read_entropy(std::span<unsigned char> bytes) noexcept {
  if (::getentropy(bytes.data(), bytes.size()) == 0) return {};
  return {errno, std::system_category()};
}

}  // namespace redlease::inline v0::detail
