#pragma once
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>

#ifdef REDLEASE_WALL_CLOCK_SHIM
#include "preload.hpp"
#endif

namespace redlease::inline v0 {

/// The wall clock of one server: how far it is ahead of the machine's. The number is in a file of the server's folder.
/// wall_clock_shim.cpp reads it there, in servers that are started while a ServersWithOwnClocks exists.
class WallClock {
 public:
  explicit WallClock(const std::string& dir) {
    const int fd = ::open((dir + "/wall-clock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return;
    if (::ftruncate(fd, sizeof *ahead_) == 0) {
      void* const memory = ::mmap(nullptr, sizeof *ahead_, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
      if (memory != MAP_FAILED) ahead_ = static_cast<std::atomic<std::int64_t>*>(memory);
    }
    ::close(fd);
  }
  ~WallClock() {
    if (ahead_ != nullptr) ::munmap(ahead_, sizeof *ahead_);
  }
  WallClock(const WallClock&) = delete;
  WallClock& operator=(const WallClock&) = delete;

  std::chrono::microseconds ahead() const { return std::chrono::microseconds(ahead_ == nullptr ? 0 : ahead_->load()); }
#ifdef REDLEASE_WALL_CLOCK_SHIM  // in tests, not in a server: the shim is built without exceptions
  void set_ahead(std::chrono::microseconds ahead) {
    if (ahead_ == nullptr) throw std::runtime_error("the file wall-clock in the server's folder cannot be used");
    ahead_->store(ahead.count());
  }
#endif

 private:
  std::atomic<std::int64_t>* ahead_{nullptr};  // null if the file cannot be used
};

#ifdef REDLEASE_WALL_CLOCK_SHIM
/// While it exists, servers that start, or start again, have clocks of their own.
struct ServersWithOwnClocks {
  ServersWithOwnClocks() { ::setenv("LD_PRELOAD", for_preload(REDLEASE_WALL_CLOCK_SHIM).c_str(), 1); }
  ~ServersWithOwnClocks() { ::unsetenv("LD_PRELOAD"); }
  ServersWithOwnClocks(const ServersWithOwnClocks&) = delete;
  ServersWithOwnClocks& operator=(const ServersWithOwnClocks&) = delete;
};
#endif

}  // namespace redlease::inline v0
