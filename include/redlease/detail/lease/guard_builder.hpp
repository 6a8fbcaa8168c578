#pragma once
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

// Makes the Guard of one target, for the blocking and the asynchronous front: name by name, all or none. If an
// earlier name is lost meanwhile, it releases all and starts again while the wait lasts. For each name, the caller runs
// acquire_name() on the call loop, and then calls advance() without the loop's lock.
class GuardBuilder {
 public:
  enum class Front : std::uint8_t { blocking, async };

  // The request has passed check_request(). The target's names and the options outlive this object.
  GuardBuilder(std::shared_ptr<Core>, const TargetView&, const LeaseOptions&, Millis wait, const std::stop_token&,
               Front);
  // Releases the names of a guard that it has not returned.
  ~GuardBuilder() { waive_min_hold(guard_); }

  // Waits for the next name, and starts its renewals if it is granted. `grace`: see Wait::run.
  Task<Unit> acquire_name(const LeaseClock::duration& grace);
  // Call it when acquire_name() has ended. Returns nothing if another name must be acquired.
  std::optional<BasicAcquireResult<Guard>> advance();
  // Runs all waits on this thread.
  BasicAcquireResult<Guard> block();
  // The name of the latest wait.
  const LeaseKey& key() const noexcept { return target_.keys[index_]; }

 private:
  // What only a guard with several names needs. Each start from the first name has a new one.
  struct SeveralNames {
    SeveralNames(std::stop_token stop, Deadline until);

    const std::stop_token caller;
    const Deadline give_up;
    std::stop_source lost;       // all names share it
    std::stop_source end_waits;  // after the caller's stop, or the loss of an earlier name
    const StopCallback on_stop, on_loss;
    // on_lost is called once, and only after all names were acquired.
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
  GuardState* last_{nullptr};  // of the guard's list
  std::size_t index_{0};
  std::optional<Wait> wait_;
  // For the name of the wait. It is made beforehand, since copying on_lost runs the program's code.
  std::shared_ptr<LossCallback> loss_callback_;
  std::exception_ptr renewals_not_started_;  // of the granted name; advance() throws it
};

}  // namespace redlease::inline v0::detail
