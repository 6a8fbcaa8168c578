#pragma once
// Open-loop load: acquires arrive at a given rate, however many earlier ones are still pending. Workers are a closed
// loop, which slows down with the server and so can never overload it.
#include <atomic>
#include <cstdint>
#include <memory>
#include <thread>

#include "harness.hpp"

namespace bench {

enum class Api { blocking, async };

// How many acquires have started, and how they ended. No acquire is busy, because each has a new name.
struct Outcomes {
  std::atomic<std::int64_t> offered{}, acquired{}, unavailable{}, unknown{};
  std::atomic<std::int64_t> failed_releases{};

  void add(redlease::AcquireOutcome);
  void add(redlease::ReleaseOutcome);
};

// Acquires new names with default options, and releases each at once. The arrivals are evenly spaced: with random ones,
// the rate in a window of a few seconds would vary by several percent.
class OpenLoop {
 public:
  class Callers;  // makes the calls, through one Api

  OpenLoop(Client&, Api, double arrivals_per_second);
  ~OpenLoop();

  void set_rate(double arrivals_per_second) { rate_ = arrivals_per_second; }
  const Outcomes& outcomes() const { return outcomes_; }

 private:
  void generate_arrivals(const std::stop_token&);

  Outcomes outcomes_;
  std::atomic<double> rate_;
  std::unique_ptr<Callers> callers_;
  std::jthread generator_;
};

}  // namespace bench
