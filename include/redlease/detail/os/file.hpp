#pragma once
#include <sys/stat.h>

#include <ctime>

namespace redlease::inline v0::detail {

inline timespec modification_time(const struct stat& status) noexcept {
#ifdef __APPLE__
  return status.st_mtimespec;
#else
  return status.st_mtim;
#endif
}

}  // namespace redlease::inline v0::detail
