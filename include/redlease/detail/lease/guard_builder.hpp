#pragma once
// GuardBuilder acquires the leases of a guard and starts their renewals. Blocking calls use it on the caller's thread,
// and asynchronous ones on the Dispatcher's.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "redlease/detail/lease/first_read.hpp"
#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/lease/wait.hpp"

namespace redlease::inline v0::detail {

using StopCallback = std::stop_callback<std::function<void()>>;

// Throws std::invalid_argument if the options are invalid, or if the Client's backend cannot grant the target with
// them.
void check_request(Core&, const TargetView&, const LeaseOptions&);

// Acquires the names of a target, and gives a Guard with all of them or a failure. It works in rounds. For each round,
// the caller runs run_round() on the call loop, and then calls advance() without the loop's lock.
//
// A round either waits for one name, or tries the following names once each, in a pipeline. The first name always has a
// round to itself, which decides between two callers that want the same names. If a try fails, the names behind it are
// released, and the next round waits for it. So a waiter holds only names that sort before the one that it waits for,
// and waits cannot deadlock. If an earlier name is lost meanwhile, the builder releases all and starts again, as long
// as the wait lasts.
class GuardBuilder {
 public:
  enum class Front : std::uint8_t { blocking, async };

  // Call check_request() first. The target's names, the options and the FirstRead must outlive this object. With a
  // FirstRead, the acquire fails unless that has succeeded too.
  GuardBuilder(std::shared_ptr<Core>, const TargetView&, const LeaseOptions&, Millis wait, const std::stop_token&,
               Front, Need = Need::work, FirstRead* = nullptr);
  // If the acquire has failed, `guard_` releases the names acquired so far. No work has run, so min_hold does not
  // apply.
  ~GuardBuilder() { waive_min_hold(guard_); }

  // Asks for the names of this round, and starts the renewals of those that are granted. `grace` is passed on to
  // Wait::run.
  Task<Unit> run_round(const LeaseClock::duration& grace);
  // Handles the results of run_round(). Returns the result of the whole acquire, or nothing if another round must run.
  std::optional<BasicAcquireResult<Guard>> advance();
  // Acquires all names, and blocks until the result is known.
  BasicAcquireResult<Guard> block();

  // Calls `visit` with the owner token and the fence of each name of the guard, and then with those of the next round,
  // whose fences are 0.
  template <class Visit>
  void for_each_token(const Visit& visit) const {
    for (const GuardState* name = GuardState::of(guard_); name != nullptr; name = name->next.get())
      visit(name->lease.token, name->lease.fence);
    for (const Name& name : round_) visit(name.wait.token(), FencingToken{});
  }

 private:
  // A pipeline tries at most as many names as a connection can have in flight. The tries behind a busy name are wasted,
  // so the next pipeline is only twice as long as the part of this one that was of use. Otherwise the number of
  // requests would grow with the square of the number of busy names.
  static constexpr std::size_t max_pipeline_size = 512;
  static constexpr std::size_t min_pipeline_size = 16;

  // The additional state for a guard with several names. It is made anew when the acquire starts again from the first
  // name.
  struct SeveralNames {
    SeveralNames(std::stop_token stop, Deadline until);

    const std::stop_token caller;
    const Deadline give_up;
    std::stop_source lost;       // stopped when any name is lost; the source of the guard's stop token
    std::stop_source end_waits;  // stopped when the caller requests a stop or an earlier name is lost
    const StopCallback on_stop, on_loss;
    // Set when all names are acquired, and cleared by the first loss. So on_lost is called at most once, and not for a
    // guard that is still incomplete.
    const std::shared_ptr<std::atomic<bool>> on_lost_armed{std::make_shared<std::atomic<bool>>(false)};
    std::size_t pipeline_size{max_pipeline_size};  // how many names the next pipeline may try
    Deadline pipeline_began{};
    LeaseClock::duration holder_age{};  // that of the first name which the latest round did not get
  };

  // One name of the current round.
  struct Name {
    Name(const GuardBuilder&, const LeaseKey&, Millis limit, std::stop_token);

    // This is made before the wait, because copying on_lost runs the program's code, which must not happen under the
    // loop's lock.
    const std::shared_ptr<LossCallback> loss_callback;
    Wait wait;
    std::unique_ptr<GuardState> granted;
  };

  // The first name that the guard does not have yet.
  const LeaseKey& key() const noexcept { return target_.keys[index_]; }
  Task<Unit> acquire_name(Name&, const LeaseClock::duration& grace);
  Task<Unit> run_pipeline(const LeaseClock::duration& grace);
  Task<void> try_in_pipeline(Name&, const LeaseClock::duration& grace, Signal& ended);
  void keep_granted_name(Name&);
  std::optional<AcquireFailure> end_round();
  void release_names_out_of_order();
  void wait_for_next_name(Millis limit);
  void try_next_names();
  Millis wait_left() const noexcept;
  Millis wait_after_pipeline(const AcquireFailure&) const noexcept;
  Deadline end_of_tries() const noexcept;
  bool start_again();
  std::optional<BasicAcquireResult<Guard>> on_failure(AcquireFailure);
  std::optional<BasicAcquireResult<Guard>> on_last_name();
  std::optional<BasicAcquireResult<Guard>> advance_names();
  void prepare_first_read();
  std::shared_ptr<LossCallback> make_loss_callback() const;
  std::optional<Unavailable> earlier_loss() const;

  const std::shared_ptr<Core> core_;
  std::optional<Sleepers::Call> call_;
  const TargetView target_;
  const LeaseOptions& options_;
  const Front front_;
  const Need need_;
  FirstRead* const read_;
  bool is_reading_{false};  // the guard has all its names, and the last round is that of `read_`
  std::optional<SeveralNames> several_;
  // Wait::seen_fence() of the names that were not granted. A server that loses its data takes the earlier names too, so
  // this must outlast start_again().
  std::map<std::string, FencingToken, std::less<>> seen_fences_;
  Guard guard_{GuardState::make_guard(nullptr)};
  // The guard has the first `index_` names of the target, and `last_` is the last of them. After a pipeline in which a
  // try has failed, the guard's list goes on with the names that were granted behind that try.
  GuardState* last_{nullptr};
  std::size_t index_{0};
  std::list<Name> round_;
  std::exception_ptr exception_;  // what a name of this round has thrown; advance() rethrows it
};

}  // namespace redlease::inline v0::detail
