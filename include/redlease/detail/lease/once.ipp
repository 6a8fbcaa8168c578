#include "redlease/once.hpp"

#include <fmt/format.h>

#include <stdexcept>
#include <string>
#include <utility>

#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/lease/once_record.hpp"

namespace redlease::inline v0 {
using namespace detail;

OnceResult run_once(const Client& client, const LeaseKey& key, const OnceOptions& options,
                    const LeaseOptions& lease_options,
                    const std::function<int(const LeaseGuard&, const RunRecord&)>& work, const std::stop_token& stop) {
  if (!work) throw std::invalid_argument("redlease: run_once needs work to run, and this function is empty");
  OnceRun call(client, key, options, lease_options);
  LeaseOptions lease = lease_options;
  if (!call.prepare(lease.wait, stop)) return call.result();

  auto guard = client.acquire<LeaseGuard>(key, lease, stop);
  if (!guard) {
    OnceOutcome outcome = OnceOutcome::unavailable;
    if (guard.outcome() == AcquireOutcome::busy) outcome = OnceOutcome::busy;
    if (guard.outcome() == AcquireOutcome::unknown) outcome = OnceOutcome::unknown;
    return {outcome, guard.error().detail, call.result().period, call.result().last_run, guard.error().code};
  }
  if (!call.begin(*guard)) return call.result();

  int exit_code = 1;
  try {
    exit_code = work(*guard, *call.result().last_run);
  } catch (...) {
    if (!must_stop(*guard)) call.finish(*guard, exit_code);
    throw;
  }
  const bool interrupted = must_stop(*guard);
  if (!interrupted) call.finish(*guard, exit_code);
  (void)guard->release();
  // The deadline does not count: it may have passed after the work, while the server was away.
  if (!interrupted && guard->loss() != LossCause::gone && guard->loss() != LossCause::taken) return call.result();
  RunRecord run = *call.result().last_run;
  if (interrupted) run.state = RunState::interrupted;
  std::string message = fmt::format("job {} lost its lease: {}", in_quotes(key.str()), run_text(run));
  if (guard->loss()) message += fmt::format(". The {}", GuardState::of(*guard)->not_held_error().detail);
  return {OnceOutcome::lost, std::move(message), run.period, run, Errc::lost};
}

Result<std::optional<RunRecord>> last_run(const Client& client, const LeaseKey& name) {
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string key = job_key(*core, name);
  const Result<RecordReply> found = request_record(*core, {key}, core->call_limits());
  if (!found.has_value()) return named("inspect", key, found.error());
  std::optional<RunRecord> run = decode_run(found.value());
  if (!run && !found.value().text.empty()) return named("inspect", key, malformed_record(*core));
  return run;
}

Result<bool> reset_last_run(const Client& client, const LeaseKey& name) {
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string key = job_key(*core, name);
  const Result<RecordReply> found = request_record(*core, {key}, core->call_limits());
  if (!found.has_value()) return named("reset", key, found.error());
  if (found.value().text.empty()) return false;
  if (!found.value().held) {
    const Result<RecordReply> left = request_record(*core, {key, found.value().text}, core->call_limits());
    if (!left.has_value()) return named("reset", key, left.error());
    if (left.value().text.empty()) return true;
  }
  return named(
      "reset", key,
      {Errc::busy, fmt::format("{} has a run in progress. Wait for its end, or break its lease", core->server)});
}

}  // namespace redlease::inline v0
