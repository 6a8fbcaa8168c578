#include "cli/base/quantity.hpp"

#include <fmt/format.h>

namespace redlease::cli {

std::string counted(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string show(Millis duration) {
  const std::int64_t ms = duration.count();
  if (ms < 1'000) return fmt::format("{} ms", ms);
  if (ms < 10'000) return fmt::format("{}.{} s", ms / 1'000, ms % 1'000 / 100);
  return show(std::chrono::floor<std::chrono::seconds>(duration));
}

std::string show(std::chrono::seconds duration) {
  const std::int64_t s = duration.count();
  if (s < 1) return "less than 1 s";
  if (s < 60) return fmt::format("{} s", s);
  if (s < 3'600) return s % 60 == 0 ? fmt::format("{} min", s / 60) : fmt::format("{} min {} s", s / 60, s % 60);
  const std::int64_t min = s / 60;
  if (min < 1'440)
    return min % 60 == 0 ? fmt::format("{} h", min / 60) : fmt::format("{} h {} min", min / 60, min % 60);
  const std::int64_t h = min / 60;
  return h % 24 == 0 ? fmt::format("{} d", h / 24) : fmt::format("{} d {} h", h / 24, h % 24);
}

std::string show(Micros time) {
  const double micros = time.count();
  if (micros < 10) return fmt::format("{:.2g} µs", micros);
  if (micros < 999.5) return fmt::format("{:.0f} µs", micros);
  if (micros < 999'500) return fmt::format("{:.3g} ms", micros / 1'000);
  return fmt::format("{:.3g} s", micros / 1'000'000);
}

std::string show_bytes(std::int64_t bytes) { return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / (1 << 20)); }

}  // namespace redlease::cli
