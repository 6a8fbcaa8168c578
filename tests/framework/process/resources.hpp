#pragma once
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <thread>

namespace redlease::inline v0 {

/// Returns the resident memory of this process, in KiB.
inline long resident_kib() {
  std::ifstream in("/proc/self/statm");
  long total = 0;
  long resident = 0;
  in >> total >> resident;
  return resident * (::sysconf(_SC_PAGESIZE) / 1'024);
}

/// Returns the number of entries in a directory, such as "/proc/self/fd".
inline std::ptrdiff_t count_entries(const char* directory) {
  using Entries = std::filesystem::directory_iterator;
  return std::distance(Entries(directory), Entries());
}

/// Returns the number of threads that this process really has, so it suits only tests in real time. A sanitizer starts
/// its own thread together with the program's first one, so we start a thread first to keep the count stable.
inline std::ptrdiff_t thread_count() {
  std::thread([] {}).join();
  return count_entries("/proc/self/task");
}
inline std::ptrdiff_t open_file_count() { return count_entries("/proc/self/fd"); }

}  // namespace redlease::inline v0
