#pragma once
#include <stop_token>

#include "redlease/client.hpp"
#include "world.hpp"

// The workload of the client processes. It uses only the public API.
namespace redlease::sim {

/// One thread of a process.
struct Worker {
  /// Tells the checker that the name is in use.
  Call begin(std::string key) const;
  /// Calls `function`, which must return within the limit.
  template <class Function>
  auto within(Duration limit, const std::string& key, std::string_view what, Function function) const {
    const Call call{process, name, key};
    auto result = function();
    call.expect_within(limit, what);
    return result;
  }
  /// Whether the call has met no fault, and its op_timeout is long enough, so that none of its requests may fail.
  bool is_undisturbed(const Call&, const LeaseOptions&) const;
  /// Call it when a request has failed. Reports a violation if the call was undisturbed.
  void expect_fault(const Call&, const LeaseOptions&, std::string_view what) const;
  /// Call it when an acquire has failed without a stop request. If it was undisturbed, it must have found the lease
  /// busy at the end of its wait.
  void check_refusal(const Call&, const LeaseOptions&, AcquireOutcome) const;
  Duration hold_time(const LeaseOptions&) const;
  /// Whether the faults are going on, and the process is not about to exit.
  bool is_contending() const { return world.phase == World::Phase::faults && !process.exiting; }

  World& world;
  Process& process;
  Client& client;
  const std::string name;
  /// It keeps its leases for so long that they are renewed, and often until they end.
  const bool lingers{false};
  // Habits last for the thread's life, so that some runs have many calls of a rare sort.
  const bool is_async{one_in(4)}, is_impatient{one_in(4)};
  const std::uint64_t long_hold_one_in{one_in(3) ? 4U : 200U}, stop_one_in{one_in(3) ? 1U : 10U};
};

/// Requests a stop at a random instant of a call, or never.
class RandomStop {
 public:
  explicit RandomStop(const Worker&);
  std::stop_token token() const { return state_->source.get_token(); }
  bool is_requested() const { return state_->source.stop_requested(); }
  /// `clean_up` is the time that the call may need to release the names that it had got.
  void on_return(const Call&, Duration clean_up = {}) const;

 private:
  struct State {
    std::stop_source source;
    Duration at{};
  };
  const std::shared_ptr<State> state_{std::make_shared<State>()};
};

/// Follows World::phase until the run or the process ends.
void run_random_calls(const Worker&);
/// The same for a worker that lingers. It uses other names than the rest, who would otherwise seldom get a turn.
void run_long_holds(const Worker&);
/// One call for an exclusive lease, and the work under it: by hand, in a guard or on an event loop.
void contend_exclusively(const Worker&, const Call&, const LeaseOptions&);
/// One call for a semaphore, a reader, several names, a leader or a periodic job.
void contend_with_any_kind(const Worker&, const Call&, LeaseOptions);
/// Takes and releases shares of one name with different ttls, so that the server's sweeps find several live ones.
void keep_several_shares(const Worker&);
/// Waits for guards of random kinds, as all workers do at once while there is no fault. Each must be served.
void take_fair_turns(const Worker&);
/// Takes part in the convoy before the faults, and in the one after them.
void join_convoys(const Worker&, const std::stop_token& exit);

}  // namespace redlease::sim
