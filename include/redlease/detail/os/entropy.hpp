#pragma once
// Reads random bytes from the kernel, for owner tokens and for seeding each Loop's jitter. Any thread may use it.
#include <unistd.h>
#ifdef __APPLE__
#include <sys/random.h>
#endif

#include <cerrno>
#include <span>
#include <system_error>

namespace redlease::inline v0::detail {

// Fills `bytes`, which may be at most 256 bytes long. The process keeps no generator state, so a forked child does not
// produce the same owner tokens as its parent.
[[nodiscard]] inline std::error_code read_entropy(std::span<unsigned char> bytes) noexcept {
  if (::getentropy(bytes.data(), bytes.size()) == 0) return {};
  return {errno, std::system_category()};
}

}  // namespace redlease::inline v0::detail
