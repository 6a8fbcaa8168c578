#include "cli/view/latencies.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <string_view>

#include "cli/base/table.hpp"

namespace redlease::cli {
namespace {

constexpr std::array bucket_steps{1.0, 1.5, 2.0, 3.0, 5.0, 7.0};

// Draws a bar that is this many terminal columns long, rounded to an eighth of a column.
std::string bar(double columns) {
  constexpr std::array<std::string_view, 8> parts{"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"};
  const auto eighths = static_cast<std::size_t>(std::lround(columns * 8));
  std::string out;
  for (std::size_t i = 0; i < eighths / 8; ++i) out += "█";
  out += parts.at(eighths % 8);
  return out;
}

}  // namespace

void Latencies::add(std::chrono::nanoseconds one) {
  ++count_;
  if (all_.size() < max_samples) all_.push_back(one);
}

Micros Latencies::quantile(double part) const {
  if (all_.empty()) return Micros(0);
  auto sorted = all_;
  const auto rank = static_cast<std::size_t>(std::ceil(part * static_cast<double>(sorted.size())));
  const auto at = sorted.begin() + static_cast<std::ptrdiff_t>(std::clamp<std::size_t>(rank, 1, sorted.size()) - 1);
  std::ranges::nth_element(sorted, at);
  return *at;
}

std::vector<Latencies::Bucket> Latencies::buckets() const {
  std::vector<Bucket> out;
  if (all_.empty()) return out;
  auto sorted = all_;
  std::ranges::sort(sorted);
  auto from = sorted.begin();
  for (double power = 1; from != sorted.end(); power *= 10) {
    for (const double step : bucket_steps) {
      const Micros bound(step * power);
      const auto to = std::upper_bound(from, sorted.end(), bound);
      if (from == sorted.end()) break;
      if (to != from || !out.empty()) out.push_back({bound, static_cast<std::size_t>(to - from)});
      from = to;
    }
  }
  return out;
}

std::vector<std::string> histogram(const std::vector<Latencies::Bucket>& buckets, std::size_t width) {
  std::size_t max_count = 1, bound_width = 0, count_width = 0;
  for (const auto& [up_to, count] : buckets) {
    max_count = std::max(max_count, count);
    bound_width = std::max(bound_width, columns_of(show(up_to)));
    count_width = std::max(count_width, fmt::formatted_size("{}", count));
  }
  const std::size_t around = std::string_view("<= ").size() + bound_width + 2 + 1 + count_width;
  const std::size_t bar_width = width > around + 1 ? std::min<std::size_t>(width - around, 60) : 1;
  std::vector<std::string> lines;
  for (const auto& [up_to, count] : buckets) {
    const std::string bound = show(up_to);
    const double columns = static_cast<double>(bar_width) * static_cast<double>(count) / static_cast<double>(max_count);
    lines.push_back(fitted(
        fmt::format("<= {}{}  {} {}", std::string(bound_width - columns_of(bound), ' '), bound, bar(columns), count),
        width));
  }
  return lines;
}

}  // namespace redlease::cli
