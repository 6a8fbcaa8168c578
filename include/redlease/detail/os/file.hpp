#pragma once
// Reads a file's modification time from a struct stat, where macOS has a different name for it. resp/tls_context.ipp
// uses it to notice that TLS files have changed. Any thread may call it.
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
