#pragma once
#include <unistd.h>

#include <fstream>

namespace redlease::inline v0 {

/// How much memory this process occupies, in KiB.
inline long resident_kib() {
  std::ifstream in("/proc/self/statm");
  long total = 0;
  long resident = 0;
  in >> total >> resident;
  return resident * (::sysconf(_SC_PAGESIZE) / 1'024);
}

}  // namespace redlease::inline v0
