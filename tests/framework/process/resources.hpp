#pragma once
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <thread>

namespace redlease::inline v0 {

/// How much memory this process occupies, in KiB.
inline long resident_kib() {
  std::ifstream in("/proc/self/statm");
  long total = 0;
  long resident = 0;
  in >> total >> resident;
  return resident * (::sysconf(_SC_PAGESIZE) / 1'024);
}

/// How much is in a directory, "/proc/self/fd" say.
inline std::ptrdiff_t count_entries(const char* directory) {
  using Entries = std::filesystem::directory_iterator;
  return std::distance(Entries(directory), Entries());
}

/// Of this process, so only for tests in real time. A sanitizer's own comes with the first.
inline std::ptrdiff_t thread_count() {
  std::thread([] {}).join();
  return count_entries("/proc/self/task");
}
inline std::ptrdiff_t open_file_count() { return count_entries("/proc/self/fd"); }

}  // namespace redlease::inline v0
