// This library is loaded into servers with LD_PRELOAD, and shifts each server's wall clock by the offset that a test
// sets with WallClock. If it is loaded into any other program, that program keeps the machine's clock.
#include <sys/time.h>

#include <ctime>
#include <optional>
#include <string_view>

#include "wall_clock.hpp"

namespace {

std::optional<redlease::WallClock> own;

// Finds the server's folder from the path of its redis.conf, which is the first argument. glibc passes the program's
// arguments to the constructors of the libraries that it loads.
[[gnu::constructor]] void find_own(int count, char** arguments, char**) {
  constexpr std::string_view config = "/redis.conf";
  const std::string_view first(count > 1 ? arguments[1] : "");
  if (first.ends_with(config)) own.emplace(std::string(first.substr(0, first.size() - config.size())));
}

timeval now() {
  timespec machine{};
  ::clock_gettime(CLOCK_REALTIME, &machine);
  const std::int64_t ahead = own ? own->ahead().count() : 0;
  const std::int64_t micros = machine.tv_sec * std::int64_t{1'000'000} + machine.tv_nsec / 1'000 + ahead;
  return {micros / 1'000'000, micros % 1'000'000};
}

}  // namespace

extern "C" {

[[gnu::visibility("default")]] int gettimeofday(timeval* time, void*) noexcept {
  *time = now();
  return 0;
}

[[gnu::visibility("default")]] time_t time(time_t* seconds) noexcept {
  const time_t result = now().tv_sec;
  if (seconds != nullptr) *seconds = result;
  return result;
}
}
