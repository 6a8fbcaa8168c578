#pragma once
#include <stop_token>

#include "redlease/client.hpp"
#include "world.hpp"

// Declares the worker threads of a simulated client process, and the workloads that they run against the library.
namespace redlease::sim {

/// One thread of a simulated client process.
struct Worker {
  /// Begins a Call for this name, and tells the checker that this process uses the name.
  Call begin(std::string key) const;
  /// Calls `function` and returns its result. Reports a violation if the call takes longer than `limit`.
  template <class Function>
  auto within(Duration limit, const std::string& key, std::string_view what, Function function) const {
    const Call call{process, name, key};
    auto result = function();
    call.expect_within(limit, what);
    return result;
  }
  /// Returns whether all requests of the call must succeed. That is so if no fault can have affected the call, and its
  /// op_timeout is long enough.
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
  /// Whether this worker holds its leases for so long that they are renewed, and often until they are lost.
  const bool lingers{false};
  // These random traits are fixed for the worker's whole life, so that some runs have many calls of a rare sort. An
  // impatient worker uses an op_timeout that may be too short even without a fault.
  const bool is_async{one_in(4)}, is_impatient{one_in(4)};
  const std::uint64_t long_hold_one_in{one_in(3) ? 4U : 200U}, stop_one_in{one_in(3) ? 1U : 10U};
};

/// Provides the stop token for a call. For some calls, it requests a stop after a random delay.
class RandomStop {
 public:
  explicit RandomStop(const Worker&);
  std::stop_token token() const { return state_->source.get_token(); }
  bool is_requested() const { return state_->source.stop_requested(); }
  /// Call it when the call has returned. If a stop was requested, it checks that the call returned soon afterwards.
  /// `clean_up` is the extra time that the call may need to release the names that it had already acquired.
  void on_return(const Call&, Duration clean_up = {}) const;

 private:
  struct State {
    std::stop_source source;
    Duration at{};
  };
  const std::shared_ptr<State> state_{std::make_shared<State>()};
};

/// Returns the options without those that only a guard supports, since acquiring a plain Lease with them is refused.
LeaseOptions without_guard_options(LeaseOptions);

/// Makes random calls while the faults are injected, and checks fairness before and after them. Returns early if the
/// process exits.
void run_random_calls(const Worker&);
/// Holds leases for a long time while the faults are injected. It uses other names than the other workers, who would
/// otherwise seldom get a turn.
void run_long_holds(const Worker&);
/// Makes one call for an exclusive lease and, if it is granted, works under it and releases it. The lease is held as a
/// manually renewed Lease, in a guard, or through an AsyncClient.
void contend_exclusively(const Worker&, const Call&, const LeaseOptions&);
/// Reads and writes the data of an exclusive lease, either with Client::update, or with read and write under a guard or
/// a Lease. At a quorum, it checks that these calls are refused.
void work_with_data(const Worker&, const Call&, const LeaseOptions&);
/// Makes one call of a random kind, for a semaphore, a read lock, several names, a leadership or a periodic job.
void contend_with_any_kind(const Worker&, const Call&, LeaseOptions);
/// Acquires and releases several shares of one name with different ttls, so that live shares are present when the
/// server removes expired ones.
void keep_several_shares(const Worker&);
/// Waits for three guards of random kinds, one after another, and checks that each is granted. All workers that make
/// random calls do this at the same time, while there is no fault. Does nothing unless Scenario::all_kinds is set.
void take_fair_turns(const Worker&);
/// Takes part in the convoy before the faults, and in the one after them.
void join_convoys(const Worker&, const std::stop_token& exit);

}  // namespace redlease::sim
