#include "redlease/once.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "../base/backoff.hpp"
#include "../base/error_table.hpp"
#include "../base/helper_names.hpp"
#include "core.hpp"
#include "once_call.hpp"

namespace redlease::inline v0 {
namespace detail {
namespace {

constexpr Millis max_finish_retries{30'000};

// The lease's whole key. Throws if the store keeps no records.
std::string job_key(Core& core, const LeaseKey& key) {
  if (const std::string_view reason = core.backend().refusal_of_records(); !reason.empty()) {
    throw std::invalid_argument(
        fmt::format("redlease: {} cannot run once per period: {}", in_quotes(key.str()), reason));
  }
  return full_name(core, key.str());
}

Result<RecordReply> request_record(Core& core, const RecordRequest& request, const Limits& limits) {
  Backend& backend = core.backend();
  return backend.loop().run([&] { return backend.swap_record(request, limits); });
}

// Returns false after a stop request.
Task<bool> sleep_within(Loop& loop, LeaseClock::duration time, const Limits& limits) {
  co_await loop.sleep_until(loop.now() + time, limits);
  co_return !limits.stop.stop_requested();
}

bool sleep_caller(Core& core, LeaseClock::duration time, const Limits& limits) {
  Loop& loop = core.backend().loop();
  return loop.run([&] { return sleep_within(loop, time, limits); });
}

bool must_stop(const LeaseGuard& guard) { return !guard.held() || guard.stop_token().stop_requested(); }

Error malformed_record(const Core& core) {
  return {Errc::not_a_lease,
          fmt::format("the record of its last run at {} is malformed. Reset it", core.store->server())};
}

}  // namespace

OnceCall::OnceCall(Client& client, const LeaseKey& key, const OnceOptions& options, const LeaseOptions& lease)
    : core_(LeaseMaker::core(client)),
      key_(job_key(*core_, key)),
      label_(lease.label),
      options_(options),
      op_timeout_(op_timeout_of(checked(lease), core_->on_disk)) {
  if (const auto what = validate(options)) throw std::invalid_argument(fmt::format("redlease: OnceOptions::{}", *what));
  if (lease.min_hold) {
    throw std::invalid_argument(
        "redlease: LeaseOptions::min_hold is not for a job that runs once per period, whose record stops late callers");
  }
}

// Repeats the request while that may help. The error is unknown_outcome if any try may have changed the record.
Result<RecordReply> OnceCall::swap(const RecordRequest& request, const Limits& retries) {
  bool in_doubt = false;
  for (Backoff backoff(Millis(10), Millis(250));;) {
    Result<RecordReply> reply = request_record(*core_, request, {deadline_in(op_timeout_), retries.stop});
    if (reply.has_value()) return reply;
    Error error = reply.error();
    in_doubt = in_doubt || error.code == Errc::unknown_outcome;
    if (!is_final(error.code) && LeaseClock::now() < retries.deadline) {
      if (sleep_caller(*core_, backoff.next(), retries)) continue;
      error.code = Errc::cancelled;
    }
    if (in_doubt) error.code = Errc::unknown_outcome;
    return error;
  }
}

bool OnceCall::conclude(OnceOutcome outcome, std::string_view text, std::error_code error) {
  result_.outcome = outcome;
  result_.message = fmt::format("job {}: {}", in_quotes(name_under(core_->prefix, key_)), text);
  result_.error = error;
  return false;
}

bool OnceCall::not_started(const Error& error) {
  const bool unknown = error.code == Errc::unknown_outcome;
  core_->notify(unknown ? &Observer::unknown : &Observer::unavailable,
                {.key = name_under(core_->prefix, key_), .error = &error});
  return conclude(unknown ? OnceOutcome::unknown : OnceOutcome::unavailable,
                  fmt::format("not started{}: {}", unknown ? ", but it may count as interrupted" : "", error.detail),
                  error.code);
}

bool OnceCall::is_due(const Limits& retries) {
  Result<RecordReply> reply = swap({key_}, retries);
  if (!reply.has_value()) return not_started(reply.error());
  found_ = std::move(reply).value();
  if (period_.name.empty()) period_ = period_at(found_.now, options_);
  result_.period = period_.name;
  result_.last_run = run_ = decode_run(found_);
  if (!run_ && !found_.text.empty()) return not_started(malformed_record(*core_));
  if (run_ && run_->period_start.has_value() != period_.start.has_value()) {
    return not_started(
        {Errc::not_a_lease, fmt::format("period {} cannot be compared with the last run's, {}. To change between "
                                        "OnceOptions::period and OnceOptions::period_id, reset the record at {}",
                                        period_.name, run_->period, core_->store->server())});
  }
  const std::optional<OnceOutcome> reason = reason_to_skip(period_, run_, found_.now, options_);
  if (!reason) return true;
  const std::string last = run_ ? run_text(*run_) : "its record may have expired";
  if (reason != OnceOutcome::superseded) return conclude(*reason, "not started again: " + last);
  std::string text = fmt::format("not started, since period {} is over: {}", period_.name, last);
  if (run_ && run_->started_at > found_.now) {
    text += fmt::format(". That is in the future: the clock of {} says {}, and is or was wrong", core_->store->server(),
                        utc_text(found_.now));
  }
  return conclude(*reason, text);
}

bool OnceCall::prepare(Millis& wait, const std::stop_token& stop) {
  const Deadline deadline = deadline_in(wait);
  if (!is_due({deadline, stop})) return false;
  if (deadline != Deadline::max()) wait = std::chrono::ceil<Millis>(time_left(deadline, LeaseClock::now()));
  const Millis early = period_.start.value_or(found_.now) - found_.now;
  if (early <= Millis(0) || sleep_caller(*core_, early, {Deadline::max(), stop})) return true;
  return not_started({Errc::cancelled, fmt::format("a stop was requested before period {} began", period_.name)});
}

bool OnceCall::begin(const LeaseGuard& guard) {
  if (!is_due(few_retries())) return false;  // another may have run it while this caller waited
  StoredRun run;
  run.period = period_.name;
  run.period_start = period_.start;
  run.attempt = next_attempt(period_, run_);
  run.token = guard.token().str();
  run.fence = guard.fencing_token();
  run.holder = core_->holder.get();
  run.label = label_;
  run.started_at = found_.now;
  started_ = encode_run(run);
  const Result<RecordReply> reply = swap({key_, found_.text, started_, options_.retention, run.token}, few_retries());
  const bool recorded = reply.has_value() && reply.value().text == started_;
  if (recorded && reply.value().held && !must_stop(guard)) {
    result_.last_run = run_ = std::move(run);
    begun_ = core_->clock.now();
    return true;
  }
  Error error{Errc::lost,
              fmt::format("its lease or its record at {} changed hands. Try again", core_->store->server())};
  if (!reply.has_value()) error = reply.error();
  // A start in doubt stays in doubt, since it may arrive after its cancellation.
  if ((recorded || error.code == Errc::unknown_outcome) && !cancel()) error.code = Errc::unknown_outcome;
  started_.clear();
  return not_started(error);
}

bool OnceCall::cancel() {
  const std::string started = std::exchange(started_, {});
  return started.empty() || swap({key_, started, found_.text, options_.retention}, few_retries()).has_value();
}

void OnceCall::finish(const LeaseGuard& guard, int exit_code) {
  run_->exit_code = exit_code;
  run_->duration = std::chrono::floor<Millis>(core_->clock.now() - begun_);
  run_->state = exit_code == 0 ? RunState::succeeded : RunState::failed;
  result_.last_run = run_;
  const std::string finished = encode_run(*run_);
  // The last try and the release must fit into the lease, or finished work would look like a loss.
  const auto spare = time_left(guard.deadline(), core_->clock.now() + 2 * op_timeout_);
  const Limits retries{deadline_in(std::min<LeaseClock::duration>(spare, max_finish_retries)), {}};
  // It needs no lease: the result is true as long as no other run has started.
  const Result<RecordReply> reply = swap({key_, started_, finished, options_.retention}, retries);
  Error error;
  if (!reply.has_value()) {
    error = reply.error();
  } else if (reply.value().text != finished) {
    error = {Errc::lost, fmt::format("{} no longer has the record of its start", core_->store->server())};
  }
  std::string text = run_text(*run_);
  if (error.code) text += fmt::format(", but later callers may not learn that: {}", error.detail);
  conclude(exit_code == 0 ? OnceOutcome::succeeded : OnceOutcome::failed, text, error.code);
}

}  // namespace detail

OnceResult run_once(Client& client, const LeaseKey& key, const OnceOptions& options, const LeaseOptions& lease_options,
                    const OnceWork& work, std::stop_token stop) {
  if (!work) throw std::invalid_argument("redlease: run_once needs work to run, and this function is empty");
  OnceCall call(client, key, options, lease_options);
  LeaseOptions lease = lease_options;
  if (!call.prepare(lease.wait, stop)) return call.result();

  std::optional<LeaseGuard> guard;
  try {
    guard.emplace(client, key, lease, std::move(stop));
  } catch (const AcquireError& error) {
    OnceOutcome outcome = OnceOutcome::unavailable;
    if (error.outcome() == AcquireOutcome::busy) outcome = OnceOutcome::busy;
    if (error.outcome() == AcquireOutcome::unknown) outcome = OnceOutcome::unknown;
    return {outcome, error.what(), call.result().period, call.result().last_run, error.code()};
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
  return {OnceOutcome::lost, fmt::format("job {} lost its lease: {}", in_quotes(key.str()), run_text(run)), run.period,
          run, Errc::lost};
}

Result<std::optional<RunRecord>> last_run(Client& client, const LeaseKey& name) {
  const std::shared_ptr<Core> core = LeaseMaker::core(client);
  const std::string key = job_key(*core, name);
  const Result<RecordReply> found = request_record(*core, {key}, core->call_limits());
  if (!found.has_value()) return named("inspect", key, found.error());
  std::optional<RunRecord> run = decode_run(found.value());
  if (!run && !found.value().text.empty()) return named("inspect", key, malformed_record(*core));
  return run;
}

Result<bool> reset_last_run(Client& client, const LeaseKey& name) {
  const std::shared_ptr<Core> core = LeaseMaker::core(client);
  const std::string key = job_key(*core, name);
  const Result<RecordReply> found = request_record(*core, {key}, core->call_limits());
  if (!found.has_value()) return named("reset", key, found.error());
  if (found.value().text.empty()) return false;
  if (!found.value().held) {
    const Result<RecordReply> left = request_record(*core, {key, found.value().text}, core->call_limits());
    if (!left.has_value()) return named("reset", key, left.error());
    if (left.value().text.empty()) return true;
  }
  return named("reset", key,
               {Errc::busy,
                fmt::format("{} has a run in progress. Wait for its end, or break its lease", core->store->server())});
}

}  // namespace redlease::inline v0
