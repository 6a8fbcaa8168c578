#pragma once
#include "experiment.hpp"
#include "framework/clients/event_loop.hpp"

namespace redlease::sim {

/// Many asynchronous callers of one Client. Each releases its lease as soon as it has it.
class Crowd {
 public:
  struct Tally {
    std::size_t calls{0}, completed{0}, granted{0};
  };

  explicit Crowd(const Experiment&);
  ~Crowd();

  /// Starts one acquire. The tally counts the call now, and its outcome when it completes.
  void add(const std::string& key, const LeaseOptions&, Tally&);
  /// Starts acquires of new names at a steady rate for this long, whether or not the earlier ones have completed (an
  /// open-loop load). Returns the tally of these calls.
  const Tally& arrive(double per_second, Duration);
  /// Waits until all calls have completed. Reports a violation if that takes longer than the limit.
  void await_all(Duration limit) const;
  const Tally& total() const { return total_; }

 private:
  const Experiment& experiment_;
  Tally total_;
  std::deque<Tally> tallies_;
  testing_support::EventLoop loop_;
  const AsyncClient leases_{experiment_.client, loop_.post()};
  std::jthread thread_;
};

}  // namespace redlease::sim
