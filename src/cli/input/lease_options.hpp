#pragma once
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "cli/input/context.hpp"
#include "cli/input/exit_code.hpp"
#include "cli/process/stop_on_signal.hpp"
#include "cli/terminal/progress.hpp"
#include "redlease/client.hpp"
#include "redlease/observer.hpp"

namespace redlease::cli {

/// Adds --ttl, --wait, --label, --fence-floor and --no-fence.
void add_lease_options(CLI::App&, LeaseOptions&);

/// --busy-exit N.
void add_busy_exit(CLI::App&, int& into);

/// Whether to report waits and a busy lease. With --busy-exit 0 they are no news, and cron would mail the messages.
bool reports_busy(int busy_exit);

/// Acquires, and tells the user about it: during a long wait who holds the lease, and then why it has failed. With
/// --busy-exit 0 it does so only on a terminal. It must be an observer of the Client, to learn which name is requested.
class AcquireReport final : public Observer {
 public:
  AcquireReport(const Context& context, int busy_exit) : context_(context), busy_exit_(busy_exit) {}

  /// Returns nothing if the target is busy and `busy_exit` is not the default. Throws Failure for every other outcome
  /// but `acquired`, also if a signal ended the wait.
  template <class Holder>
  std::optional<Holder> acquire(const Client& client, const Target<Holder>& target, const LeaseOptions& options,
                                const StopOnSignal& signals) {
    auto result = request(client, target, options, signals.token());
    if (!result) explain(result.outcome(), result.error(), result.busy(), signals.signal());
    return std::move(result).lease();
  }

  /// The first half of acquire(): it reports the wait, but not its outcome. It throws Failure if the server would grant
  /// the lease, but refuse to renew it.
  template <class Holder>
  BasicAcquireResult<Holder> request(const Client& client, const Target<Holder>& target, const LeaseOptions& options,
                                     const std::stop_token& stop) {
    client_ = &client;
    key_ = target.keys().front().str();
    kind_ = target.share().kind;
    const bool needs_trial = takes_without_script(options) && !try_renewal(options);
    BasicAcquireResult<Holder> result = client.try_acquire(target, options, stop);
    // The server was away before the wait, so it can be asked only now.
    if (result && needs_trial) (void)try_renewal(options);
    return result;
  }
  /// The second half, for a request that has failed. It returns or throws as acquire() does.
  void explain(AcquireOutcome, const Error&, const Busy*, int signal) const;

  /// Reads only the events of request(), which come on its thread.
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

/// Throws Failure for any outcome but `acquired`.
Lease lease_or_throw(BasicAcquireResult<Lease>, const LeaseKey&);

/// Takes the outcome of this lease's release, and throws Failure for any but `released`.
void throw_unless_released(ReleaseOutcome, const Lease&);

/// The failure of renewing or releasing a lease that is not held.
Failure not_held(const std::string& key, std::optional<LossCause>);

}  // namespace redlease::cli
