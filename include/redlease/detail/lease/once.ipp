// run_once(), last_run() and reset_last_run(). run_once() calls the steps of a OnceRun around the program's work.
#include "redlease/once.hpp"

#include <fmt/format.h>

#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/lease/guard_builder.hpp"
#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/lease/once_record.hpp"
#include "redlease/detail/lease/once_run.hpp"

namespace redlease::inline v0 {
using namespace detail;

OnceResult detail::run_job(const Client& client, const LeaseKey& key, const OnceOptions& options,
                           const LeaseOptions& lease_options,
                           const std::function<int(const LeaseGuard&, const RunRecord&)>& work,
                           const std::stop_token& stop) {
  OnceRun call(client, key, options, lease_options);
  LeaseOptions lease = lease_options;
  Millis wait_left = wait_limit(lease);
  if (!call.prepare(wait_left, stop)) return call.result();

  AcquireResult guard;
  const auto request = [&](Millis wait, const std::stop_token& end_wait) {
    lease.wait = wait;
    GuardBuilder builder(Core::of(client), TargetView{&key}, lease, wait, end_wait, GuardBuilder::Front::blocking,
                         Need::job);
    guard = Access::of_kind<LeaseGuard>(builder.block());
    return guard.error();
  };
  if (!call.acquire(wait_left, request, stop)) return call.result();
  if (!call.begin(*guard, stop)) return call.result();

  GuardState& state = *GuardState::of(*guard);
  std::stop_source stop_work = state.renewer().stop_source(state.entry);
  const std::stop_callback on_stop(stop, [&] { stop_work.request_stop(); });
  const auto end_run = [&](int code) {
    if (must_stop(*guard)) {
      call.interrupt();
    } else {
      call.finish(*guard, code);
    }
  };
  int exit_code = 1;
  try {
    exit_code = work(*guard, *call.result().last_run);
  } catch (...) {
    end_run(exit_code);
    throw;
  }
  end_run(exit_code);
  (void)guard->release();
  const bool interrupted = call.result().outcome == OnceOutcome::lost;
  const bool stopped_by_caller = interrupted && stop.stop_requested() && !guard->loss();
  if (stopped_by_caller) return call.result();
  // Finished work counts as lost only if the server has said that the lease was gone or taken. The deadline may have
  // passed after the work, while the result was being sent to a server that did not reply.
  if (!interrupted && guard->loss() != LossCause::gone && guard->loss() != LossCause::taken) return call.result();
  const RunRecord& run = *call.result().last_run;
  std::string message = lost_run_text(key.str(), run);
  if (guard->loss()) message += fmt::format(". The {}", state.not_held_error().detail);
  return {OnceOutcome::lost, std::move(message), run.period, run, Errc::lost};
}

Result<std::optional<RunRecord>> last_run(const Client& client, const LeaseKey& name) {
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string key = job_key(*core, name);
  return last_run_in(*core, key, request_record(*core, {key}, core->call_cancellation()));
}

Result<bool> reset_last_run(const Client& client, const LeaseKey& name) {
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string key = job_key(*core, name);
  const Result<RecordReply> found = request_record(*core, {key}, core->call_cancellation());
  if (!found.has_value()) return named("reset", key, found.error());
  if (const std::optional<JobRecord> record = decode_record(found.value()); record && !record->last_run) return false;
  if (!found.value().held) {
    const Result<RecordReply> left = request_record(*core, {key, found.value().text}, core->call_cancellation());
    if (!left.has_value()) return named("reset", key, as_write_error(left.error()));
    if (left.value().text.empty()) return true;
  }
  return named("reset", key, {Errc::busy, fmt::format("{} has a run in progress. Wait for its end", core->server)});
}

}  // namespace redlease::inline v0
