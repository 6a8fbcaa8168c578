#pragma once
#include <cstddef>
#include <filesystem>
#include <iterator>

#include "testing/temp_dir.hpp"

namespace redlease::inline v0 {

using detail::TempDir;

/// How much is in a directory, "/proc/self/fd" say.
inline std::ptrdiff_t entries(const char* directory) {
  using Entries = std::filesystem::directory_iterator;
  return std::distance(Entries(directory), Entries());
}

}  // namespace redlease::inline v0
