#pragma once
// What the commands that hold a lease have in common: options such as --ttl and --wait, and the messages for a lease
// that is busy or lost. `run` and `acquire` use AcquireReport on the main thread.
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/input/context.hpp"
#include "cli/view/progress.hpp"
#include "redlease/client.hpp"
#include "redlease/observer.hpp"

namespace redlease::cli {

/// Adds --ttl, --wait, --label, --fence-floor and --no-fence.
void add_lease_options(CLI::App&, LeaseOptions&);

/// Adds the option --busy-exit, which sets the exit code for a busy lease.
void add_busy_exit(CLI::App&, int& into);

/// Whether to print messages about waiting and about a busy lease. With --busy-exit 0 the user expects a busy lease,
/// and cron would mail every message. So in that case the messages are printed only if stderr is a terminal.
bool reports_busy(int busy_exit);

/// Acquires a lease and keeps the user informed. During a long wait it shows who holds the lease, and after a failure
/// it explains why. Register it as an observer of the Client, whose events tell it which name is being waited for.
class AcquireReport final : public Observer {
 public:
  AcquireReport(const Context& context, int busy_exit) : context_(context), busy_exit_(busy_exit) {}

  /// Acquires the target and returns its lease or guard. If the target is busy and --busy-exit has changed the exit
  /// code for that, it returns nothing. It throws Failure in every other case, including a signal during the wait.
  template <class Holder>
  std::optional<Holder> acquire(const Client& client, const Target<Holder>& target, const LeaseOptions& options,
                                const StopOnSignal& signals) {
    auto result = request(client, target, options, signals.token());
    if (!result) explain(result.outcome(), result.error(), result.busy(), signals.signal());
    return std::move(result).lease();
  }

  /// Tries to acquire the target and shows the progress of the wait. Unlike acquire(), it returns a failed result
  /// without reporting it. Throws Failure if the server would grant the lease but refuse to renew it.
  template <class Holder>
  BasicAcquireResult<Holder> request(const Client& client, const Target<Holder>& target, const LeaseOptions& options,
                                     const std::stop_token& stop) {
    client_ = &client;
    key_ = target.keys().front().str();
    kind_ = target.share().kind;
    bool needs_trial = false;
    if (takes_without_script(options)) needs_trial = !try_renewal(options);
    BasicAcquireResult<Holder> result = client.try_acquire(target, options, stop);
    // try_renewal() tests whether the server allows the renewal script. If the server was unavailable for that test,
    // repeat it now that the server has replied.
    if (result && needs_trial) (void)try_renewal(options);
    return result;
  }
  /// Reports a failed result of request(). Throws Failure, unless the lease was busy and --busy-exit applies.
  void explain(AcquireOutcome, const Error&, const Busy*, int signal) const;

  /// Prints the Client's warnings, and starts and stops the progress messages. It needs no lock, because the events
  /// that change this object arrive on the thread that called request().
  void on_event(const Event&) noexcept override;

 private:
  bool takes_without_script(const LeaseOptions&) const;
  bool try_renewal(const LeaseOptions&) const;

  const Context& context_;
  const int busy_exit_;
  const Client* client_{nullptr};
  std::string key_;  // the name that was requested last
  Share::Kind kind_{};
  std::optional<Progress> progress_;
};

/// Returns the lease in the result. Throws Failure if it was not acquired.
Lease lease_or_throw(BasicAcquireResult<Lease>, const LeaseKey&);

/// Takes the outcome of this lease's release, and throws Failure for any but `released`.
void throw_unless_released(ReleaseOutcome, const Lease&);

/// Returns the Failure to throw when a renewal or a release finds that the lease is no longer held.
Failure not_held(const std::string& key, std::optional<LossCause>);

}  // namespace redlease::cli
