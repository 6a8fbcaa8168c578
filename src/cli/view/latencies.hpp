#pragma once
// Collects the latencies that `redlease bench` measures, and turns them into quantiles and a histogram. The class is
// not thread-safe.
#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "cli/base/quantity.hpp"

namespace redlease::cli {

/// A collection of measured durations.
class Latencies {
 public:
  static constexpr std::size_t max_samples = 1'000'000;  ///< further durations are counted, but not stored

  void add(std::chrono::nanoseconds);
  std::size_t count() const noexcept { return count_; }
  /// Returns a quantile of the durations, such as the median if `part` is 0.5. Returns 0 if there are no durations.
  Micros quantile(double part) const;

  struct Bucket {
    Micros up_to;
    std::size_t count;
  };
  /// The number of durations in each bucket, from the first to the last bucket that is not empty. The upper bounds are
  /// 1, 1.5, 2, 3, 5 and 7 times the powers of ten, in microseconds.
  std::vector<Bucket> buckets() const;

 private:
  std::vector<std::chrono::nanoseconds> all_;
  std::size_t count_{0};
};

/// Draws a line for each bucket, with its upper bound, a bar and its count. No line is wider than `width` columns.
std::vector<std::string> histogram(const std::vector<Latencies::Bucket>&, std::size_t width);

}  // namespace redlease::cli
