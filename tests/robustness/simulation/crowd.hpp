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

  /// Adds one caller. The tally counts it, and later its outcome.
  void add(const std::string& key, const AsyncOptions&, Tally&);
  /// Adds callers for new names at a steady rate, whatever becomes of the earlier ones: an open loop.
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
