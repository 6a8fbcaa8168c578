// This library is loaded into the server of a FrozenClockServer with LD_PRELOAD. It freezes the server's wall clock,
// and makes nanosleep() move that clock instead of sleeping. With the variable CLOCK_CREEPS, each reading also moves it
// a little.
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>

namespace {

constexpr std::int64_t second{1'000'000};
std::atomic<std::int64_t> shown{1'800'000'000 * second};  // the time that the clock shows, in microseconds

const std::int64_t step = std::getenv("CLOCK_CREEPS") != nullptr ? 10 : 0;

std::int64_t read_clock() noexcept { return shown += step; }

}  // namespace

#define REPLACES_LIBC extern "C" __attribute__((visibility("default")))

REPLACES_LIBC int clock_gettime(clockid_t clock, timespec* time) noexcept {
  if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE) {
    return static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  }
  const std::int64_t now = read_clock();
  *time = {now / second, now % second * 1'000};
  return 0;
}

REPLACES_LIBC int gettimeofday(timeval* __restrict time, void* __restrict) noexcept {
  const std::int64_t now = read_clock();
  *time = {now / second, now % second};
  return 0;
}

REPLACES_LIBC time_t time(time_t* also) noexcept {
  const time_t now = read_clock() / second;
  if (also != nullptr) *also = now;
  return now;
}

// Valkey 9.1 reads the wall clock only once per millisecond, and counts the processor's ticks in between, which would
// let the time move. It does so only if /proc/cpuinfo says that the ticks are steady, so we hide that file.
REPLACES_LIBC FILE* fopen64(const char* __restrict path, const char* __restrict mode) {
  return std::string_view(path) == "/proc/cpuinfo" ? nullptr : fopen(path, mode);
}

REPLACES_LIBC int nanosleep(const timespec* time, timespec*) {
  shown += time->tv_sec * second + time->tv_nsec / 1'000;
  return 0;
}
