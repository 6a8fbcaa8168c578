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
#include <thread>

#ifdef REDLEASE_WALL_CLOCK_SHIM
#include "preload.hpp"
#endif

namespace redlease::inline v0 {

/// Lets a test shift the wall clock of one server. The offset from the machine's clock is stored in a file in the
/// server's folder, from which wall_clock_shim.cpp reads it. This works only for servers that were started while a
/// ServersWithOwnClocks existed.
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
#ifdef REDLEASE_WALL_CLOCK_SHIM  // not defined in the shim itself, which is built without exceptions
  void set_ahead(std::chrono::microseconds ahead) {
    if (ahead_ == nullptr) throw std::runtime_error("the file wall-clock in the server's folder cannot be used");
    ahead_->store(ahead.count());
    std::this_thread::sleep_for(std::chrono::milliseconds(2));  // Valkey 9.2 reads the wall clock only once in 1 ms.
  }
#endif

 private:
  std::atomic<std::int64_t>* ahead_{nullptr};  // null if the file cannot be used
};

#ifdef REDLEASE_WALL_CLOCK_SHIM
/// While this object exists, each server that starts or restarts gets a wall clock that WallClock can shift.
struct ServersWithOwnClocks {
  ServersWithOwnClocks() { ::setenv("LD_PRELOAD", for_preload(REDLEASE_WALL_CLOCK_SHIM).c_str(), 1); }
  ~ServersWithOwnClocks() { ::unsetenv("LD_PRELOAD"); }
  ServersWithOwnClocks(const ServersWithOwnClocks&) = delete;
  ServersWithOwnClocks& operator=(const ServersWithOwnClocks&) = delete;
};
#endif

}  // namespace redlease::inline v0
