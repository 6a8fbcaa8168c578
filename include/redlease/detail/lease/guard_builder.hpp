#pragma once
// GuardBuilder acquires the leases of a guard and starts their renewals. Blocking calls use it on the caller's thread,
// and asynchronous ones on the Dispatcher's.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/lease/wait.hpp"

namespace redlease::inline v0::detail {

using StopCallback = std::stop_callback<std::function<void()>>;

// Throws std::invalid_argument if the options are invalid, or if the Client's backend cannot grant the target with
// them.
void check_request(Core&, const TargetView&, const LeaseOptions&);

// Acquires the names of a target one after the other, and gives a Guard with all of them or a failure. If an earlier
// name is lost while it waits for a later one, it releases all and starts again, as long as the wait lasts. For each
// name, the caller runs acquire_name() on the call loop, and then calls advance() without the loop's lock.
class GuardBuilder {
 public:
  enum class Front : std::uint8_t { blocking, async };

  // Call check_request() first. The target's names and the options must outlive this object.
  GuardBuilder(std::shared_ptr<Core>, const TargetView&, const LeaseOptions&, Millis wait, const std::stop_token&,
               Front);
  // If the acquire has failed, `guard_` releases the names acquired so far. No work has run, so min_hold does not
  // apply.
  ~GuardBuilder() { waive_min_hold(guard_); }

  // Tries to acquire the next name, and starts its renewals if it is granted. `grace` is passed on to Wait::run.
  Task<Unit> acquire_name(const LeaseClock::duration& grace);
  // Handles the result of acquire_name(). Returns the result of the whole acquire, or nothing if acquire_name() must
  // run again.
  std::optional<BasicAcquireResult<Guard>> advance();
  // Acquires all names, and blocks until the result is known.
  BasicAcquireResult<Guard> block();
  // The name that is being acquired. After a failure, it is the one that was tried last.
  const LeaseKey& key() const noexcept { return target_.keys[index_]; }

 private:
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
  };

  void wait_for_name(std::size_t index);
  bool start_again();
  std::optional<BasicAcquireResult<Guard>> on_failure(AcquireFailure);
  std::optional<BasicAcquireResult<Guard>> on_last_name();
  void keep_granted_name();
  void report_granted_name();
  std::shared_ptr<LossCallback> make_loss_callback() const;
  std::optional<Unavailable> earlier_loss() const;

  const std::shared_ptr<Core> core_;
  const Sleepers::Call call_;
  const TargetView target_;
  const LeaseOptions& options_;
  const Front front_;
  std::optional<SeveralNames> several_;
  Guard guard_{GuardState::make_guard(nullptr)};
  GuardState* last_{nullptr};  // the last element in the list of `guard_`
  std::size_t index_{0};
  std::optional<Wait> wait_;
  // The loss callback for the name that is being acquired. It is made before the wait, because copying on_lost runs the
  // program's code, which must not happen under the loop's lock.
  std::shared_ptr<LossCallback> loss_callback_;
  std::exception_ptr renewals_not_started_;  // what start_renewals() has thrown; advance() rethrows it
};

}  // namespace redlease::inline v0::detail
