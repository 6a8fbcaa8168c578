// The steps of OnceRun: reading a job's record, waiting for its lease, and recording the start and the result of a run.
#include "redlease/detail/lease/once_run_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <thread>
#include <utility>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/printable.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/os/thread.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis max_finish_retries{30'000};
// Callers that cron starts together all read the record before the one that gets the lease has written it. So a waiter
// reads the record again soon. The interval then doubles, until it is about as long as the interval between the
// requests that keep a waiter in the queue.
constexpr Millis first_reread{1'000};
constexpr Millis max_reread_interval{4'000};

// Sleeps for `time`, but not beyond the cancellation's deadline. Returns false if a stop was requested.
Task<bool> sleep_within(Loop& loop, LeaseClock::duration time, const Cancellation& cancellation) {
  co_await loop.sleep_until(loop.now() + time, cancellation);
  co_return !cancellation.stop.stop_requested();
}

// Whether two period ids may sort differently as text than in time. We trust ids that differ only in their digits, as
// padded numbers do, unless they differ ahead of their first long number. That number is probably a year, which ought
// to come first.
bool may_sort_wrongly(const std::string& one, const std::string& other) {
  const auto shape_of = [](std::string id) {
    std::ranges::replace_if(id, [](char c) { return c >= '0' && c <= '9'; }, '0');
    return id;
  };
  const std::string shape = shape_of(one);
  if (shape != shape_of(other)) return true;
  const std::size_t year = shape.find("0000");
  return year != std::string::npos && one.substr(0, year) != other.substr(0, year);
}

Millis wait_left(Deadline deadline, Deadline now) {
  return deadline == Deadline::max() ? forever : std::chrono::ceil<Millis>(time_left(deadline, now));
}

}  // namespace

OnceRun::State::State(const Client& client, const LeaseKey& key, const OnceOptions& options, const LeaseOptions& lease)
    : core_(Core::of(client)),
      key_(job_key(*core_, key)),
      label_(lease.label),
      options_(options),
      op_timeout_(checked(lease).op_timeout_or_default()) {
  if (const auto what = validate(options)) throw std::invalid_argument(fmt::format("redlease: OnceOptions::{}", *what));
  if (!lease.fenced) {
    throw std::invalid_argument(
        "redlease: LeaseOptions::fenced = false is not for a job that runs once per period, whose record has its "
        "fence");
  }
  if (lease.min_hold) {
    throw std::invalid_argument(
        "redlease: LeaseOptions::min_hold is not for a job that runs once per period, whose record stops late callers");
  }
}

// Runs a task on the call loop, and waits for it. If the job has its lease, that time is no lack of progress.
template <class MakeTask>
auto OnceRun::State::run(const MakeTask& make_task) {
  return core_->run([&](Backend& backend) {
    auto task = make_task(backend);
    if (guard_ == nullptr) return task;
    return with_progress_paused(*guard_, std::move(task));
  });
}

// Returns false if a stop was requested.
bool OnceRun::State::sleep(LeaseClock::duration time, const Cancellation& cancellation) {
  return run([&](Backend& backend) { return sleep_within(backend.loop(), time, cancellation); });
}

// Reads or replaces the job's record. After a temporary failure it tries again, until the deadline of `retries` or a
// stop request. The error is `unknown_outcome` if any try may have changed the record, and gives the reason of the
// first such try.
Result<RecordReply> OnceRun::State::swap(const RecordRequest& request, const Cancellation& retries,
                                         const OnWait& on_wait) {
  // A stop ends a read at once. A write is completed, because the result of finished work must not be dropped.
  const bool only_reads = request.expected == request.desired;
  const std::stop_token stop_request = only_reads ? retries.stop : std::stop_token();
  std::optional<Error> in_doubt;
  for (Backoff backoff(Millis(10), Millis(250));;) {
    const Cancellation one_try{deadline_in(op_timeout_), stop_request};
    Result<RecordReply> reply = run([&](Backend& backend) { return backend.swap_record(request, one_try); });
    if (reply.has_value()) return reply;
    Error error = reply.error();
    if (!in_doubt && error.code == Errc::unknown_outcome) in_doubt = error;
    if (!error.is_final() && LeaseClock::now() < retries.deadline) {
      // A job may wait for the server without a limit before it asks for its lease, and must not do so in silence.
      if (guard_ == nullptr)
        core_->report({.kind = Event::Kind::unavailable, .key = name_under(core_->prefix, key_), .error = &error});
      if (on_wait) on_wait("the server: " + error.detail);
      if (sleep(backoff.next(), retries)) continue;
      error.code = Errc::cancelled;
    }
    return in_doubt.value_or(error);
  }
}

bool OnceRun::State::conclude(OnceOutcome outcome, std::string_view text, std::error_code error) {
  result_.outcome = outcome;
  // The text may name a period that another client has recorded.
  result_.message = fmt::format("job {}: {}", in_quotes(name_under(core_->prefix, key_)), printable(text));
  result_.error = error;
  return false;
}

bool OnceRun::State::not_started(const Error& error) {
  const bool unknown = error.code == Errc::unknown_outcome;
  core_->report({.kind = unknown ? Event::Kind::unknown : Event::Kind::unavailable,
                 .key = name_under(core_->prefix, key_),
                 .error = &error,
                 .outcome = unknown ? AcquireOutcome::unknown : AcquireOutcome::unavailable});
  if (unknown)
    return conclude(OnceOutcome::unknown, "not started, but it may count as interrupted: " + error.detail, error.code);
  return conclude(OnceOutcome::unavailable, "not started: " + error.detail, error.code);
}

bool OnceRun::State::skip(OnceOutcome reason) {
  // Most skipped calls never ask for the lease. Without this event, Metrics would not learn that an outage is over.
  core_->report({.kind = Event::Kind::run_skipped, .key = name_under(core_->prefix, key_)});
  const std::string last = last_ ? run_text(*last_) : "its record may have expired";
  if (reason == OnceOutcome::succeeded_earlier) return conclude(reason, "not started again: " + last);
  if (reason != OnceOutcome::superseded) {
    // People often read this on the next day, when the period has changed.
    constexpr std::string_view advice =
        "Check how far it got. To repeat it, follow \"Repeating a failed run\" in redlease's docs/incidents.md. Once "
        "this period is over, just raising OnceOptions::attempts would use up the next one";
    return conclude(reason, with_sentence("not started again: " + last, advice));
  }
  std::string text = fmt::format("not started, since period {} is over: {}", period_.name, last);
  if (last_ && options_.period_id && may_sort_wrongly(period_.name, last_->period)) {
    text += fmt::format(
        ". Ids are compared as text, so {} comes before {}: pad numbers with zeros, and begin dates with the year",
        in_quotes(period_.name), in_quotes(last_->period));
  } else if (last_ && options_.period_id) {
    text += ". That id sorts later, so this caller is late, or the two disagree about the date";
  } else if (last_ && last_->started_at > found_.now) {
    text += fmt::format(". That is in the future: the clock of {} says {}, and is or was wrong", core_->server,
                        utc_text(found_.now));
  }
  return conclude(reason, text);
}

bool OnceRun::State::not_acquired(const Error& error) {
  const bool earlier_period_runs = last_ && last_->state == RunState::running && !has_started();
  if (error.code == Errc::busy && earlier_period_runs)
    return conclude(OnceOutcome::overrun, overrun_text(*last_, period_, found_.now), error.code);
  result_.outcome = OnceOutcome::unavailable;
  if (error.code == Errc::busy) result_.outcome = OnceOutcome::busy;
  if (error.code == Errc::unknown_outcome) result_.outcome = OnceOutcome::unknown;
  result_.message = error.detail;
  result_.error = error.code;
  return false;
}

bool OnceRun::State::read_record(const Cancellation& retries, const OnWait& on_wait) {
  Result<RecordReply> reply = swap(reading(), retries, on_wait);
  if (!reply.has_value()) return not_started(reply.error());
  return on_record(std::move(reply).value());
}

bool OnceRun::State::on_record(RecordReply reply) {
  found_ = std::move(reply);
  if (period_.name.empty()) period_ = period_at(found_.now, options_);
  result_.period = period_.name;
  std::optional<JobRecord> record = decode_record(found_);
  if (!record) {
    const Error error = unreadable_record(*core_, found_);
    if (error.code != Errc::busy) return not_started(error);
    return conclude(OnceOutcome::busy, "not started: " + error.detail, error.code);
  }
  if (const auto& run = record->last_run; run && run->period_start.has_value() != period_.start.has_value()) {
    result_.last_run = run;
    const std::string_view earlier_option = run->period_start ? "OnceOptions::period" : "OnceOptions::period_id";
    return not_started(
        {Errc::not_a_lease, fmt::format("the last run, for period {}, was started with {}, and periods of the two "
                                        "kinds cannot be compared. Use that option again. If the job is to change "
                                        "to the other kind, first reset its record at {}",
                                        run->period, earlier_option, core_->server)});
  }
  if (!has_started() || !has_forgotten(*record, *last_, period_)) {
    last_ = std::move(record->last_run);
  } else if (last_->state == RunState::running) {
    last_->state = RunState::interrupted;
    may_still_run_ = true;
  }
  result_.last_run = last_;
  const std::optional<OnceOutcome> reason = reason_to_skip(period_, last_, found_.now, options_);
  if (reason) return skip(*reason);
  return true;
}

bool OnceRun::State::prepare(Millis& wait, const std::stop_token& stop, const OnWait& on_wait) {
  const Deadline deadline = deadline_in(wait);
  if (!read_record({deadline, stop}, on_wait)) return false;
  wait = wait_left(deadline, LeaseClock::now());
  const Millis early = period_.start.value_or(found_.now) - found_.now;
  if (early <= Millis(0)) return true;
  if (on_wait) on_wait(fmt::format("period {} to begin", period_.name));
  if (sleep(early, {Deadline::max(), stop})) return true;
  return not_started({Errc::cancelled, fmt::format("a stop was requested before period {} began", period_.name)});
}

// If the server does not reply, the previous reading is still the best that is known, so this read is not repeated.
bool OnceRun::State::reread_record(const std::stop_token& stop) {
  Result<RecordReply> reply = request_record(*core_, reading(), {deadline_in(op_timeout_), stop});
  if (!reply.has_value()) return true;
  return on_record(std::move(reply).value());
}

// Reads the record repeatedly while the caller waits for the lease. There are two reasons for that. First, the caller
// can notice that the server has forgotten a run of its period only if it has seen that run before. Second, the caller
// may never get the lease, for example because the server is out of memory, and should still find out that the period's
// run is done.
bool OnceRun::State::watch_record(const std::stop_token& wait_has_ended) {
  Millis interval = first_reread;
  while (sleep(interval, {Deadline::max(), wait_has_ended})) {
    if (!reread_record(wait_has_ended)) return false;
    interval = std::min(2 * interval, max_reread_interval);
  }
  return true;
}

// `request` is called only once, because a waiter that ended its wait to read the record would lose its place in the
// queue. That call blocks this thread, so a second thread watches the record. Until the second thread has been joined,
// only it may use the members.
bool OnceRun::State::acquire(Millis wait, const Request& request, const std::stop_token& stop) {
  if (period_.name.empty()) throw std::logic_error("redlease: OnceRun::acquire needs the period that prepare() fixes");
  std::stop_source end_wait;
  const std::stop_callback on_stop(stop, [&] { end_wait.request_stop(); });
  bool may_start = true;
  std::jthread watcher;
  if (wait > first_reread) {
    watcher = start_thread("redlease-job", [&](const std::stop_token& wait_has_ended) {
      may_start = watch_record(wait_has_ended);
      if (!may_start) end_wait.request_stop();
    });
  }
  const Error error = request(wait, end_wait.get_token());
  watcher.request_stop();
  join(watcher);

  // If the lease was acquired, begin() reads the record again and decides whether the job runs.
  if (!error.code) return true;
  if (!may_start) return false;
  // After these errors the server is still reachable. So read the job's record once more, because another process may
  // have run the job for this period in the meantime.
  const bool server_replies = error.code == Errc::busy || error.code == Errc::not_ready;
  if (server_replies && !reread_record(stop)) return false;
  return not_acquired(error);
}

// Sleeps until the next attempt may start. The caller holds the lease meanwhile, so that the other waiters stay queued.
bool OnceRun::State::await_retry_delay(const Guard& guard, const std::stop_token& stop, const OnWait& on_wait) {
  Millis delay = has_started() ? retry_delay_left(*last_, found_.now, options_) : Millis(0);
  if (may_still_run_) delay = std::max<Millis>(delay, GuardState::of(guard)->lease.context.ttl);
  if (delay == Millis(0)) return true;
  if (on_wait) on_wait(fmt::format("attempt {} at {}", last_->attempt + 1, utc_text(found_.now + delay)));
  std::stop_source wake;
  const auto end_sleep = [&] { wake.request_stop(); };
  const std::stop_callback on_stop(stop, end_sleep), on_loss(guard.stop_token(), end_sleep);
  const bool has_slept = sleep(delay, {Deadline::max(), wake.get_token()});
  // If a stop request or a loss has ended the sleep, begin() notices that itself and sets the result.
  if (!has_slept) return true;
  return read_record(few_retries());
}

bool OnceRun::State::begin(const Guard& guard, const std::stop_token& stop, const OnWait& on_wait) {
  guard_ = &guard;
  const GuardState* name = GuardState::of(guard);
  while (name != nullptr && name->lease.context.full_key() != key_) name = name->next.get();
  if (name == nullptr || share_of(name->lease.token.str()).kind != Share::Kind::exclusive) {
    throw std::invalid_argument(
        fmt::format("redlease: job {} needs the exclusive lease of its name, and this guard has none",
                    in_quotes(name_under(core_->prefix, key_))));
  }
  // Read the record again, since another process may have run the job while this one waited for the lease.
  if (!read_record(few_retries())) return false;
  if (!await_retry_delay(guard, stop, on_wait)) return false;
  if (stop.stop_requested()) return not_started({Errc::cancelled, "a stop was requested"});
  StoredRun& run = own_.emplace();
  run.period = period_.name;
  run.period_start = period_.start;
  run.period_length = options_.period;
  run.attempt = next_attempt(period_, last_);
  run.token = name->lease.token.str();
  run.fence = name->lease.fence;
  run.holder = core_->holder.get();
  run.label = label_;
  run.started_at = found_.now;
  run.read_at = found_.now;
  if (last_ && last_->state == RunState::succeeded) {
    run.previous_success = last_->period;
    run.previous_success_at = last_->started_at + *last_->duration;
  } else if (last_) {
    run.previous_success = last_->previous_success;
    run.previous_success_at = last_->previous_success_at;
  }
  const std::string started = encode_record({run});
  const Result<RecordReply> reply =
      swap({key_, found_.text, started, retention_of(own_, options_), run.token}, few_retries());
  const bool recorded = reply.has_value() && reply.value().text == started;
  if (recorded && reply.value().held && !must_stop(guard)) {
    result_.last_run = own_;
    begun_ = core_->clock.now();
    return true;
  }
  Error error{Errc::lost, fmt::format("its lease or its record at {} changed hands. Try again", core_->server)};
  if (!reply.has_value()) error = reply.error();
  // The work will not run, so remove its start from the record. If the write of the start got no reply, the outcome
  // stays `unknown` even if the removal succeeds, since that write may still arrive after the removal.
  if (recorded || error.code == Errc::unknown_outcome) {
    const bool is_cancelled = cancel();
    if (!is_cancelled) error.code = Errc::unknown_outcome;
  }
  own_.reset();
  return not_started(error);
}

bool OnceRun::State::cancel() {
  const std::optional<StoredRun> run = std::exchange(own_, std::nullopt);
  if (!run) return true;
  const std::string started = encode_record({run});
  const std::string restored = encode_record({last_, run->fence});
  return swap({key_, started, restored, retention_of(last_, options_)}, few_retries()).has_value();
}

StoredRun OnceRun::State::end_run(RunState state) {
  if (!own_) throw std::logic_error("redlease: OnceRun can end only a run that begin() has started");
  StoredRun run = *std::exchange(own_, std::nullopt);
  run.state = state;
  return run;
}

void OnceRun::State::report_run(Event::Kind kind, const RunRecord& run, LeaseClock::duration elapsed) const {
  core_->report({.kind = kind,
                 .key = name_under(core_->prefix, key_),
                 .fence = run.fence,
                 .holder = run.holder,
                 .label = run.label,
                 .elapsed = elapsed,
                 .attempts = run.attempt});
}

void OnceRun::State::interrupt() {
  result_.last_run = end_run(RunState::interrupted);
  report_run(Event::Kind::run_interrupted, *result_.last_run, core_->clock.now() - begun_);
  conclude(OnceOutcome::lost, "told to stop, so " + run_text(*result_.last_run), Errc::cancelled);
}

void OnceRun::State::finish(const Guard& guard, int exit_code, const std::stop_token& stop, const OnWait& on_wait) {
  StoredRun run = end_run(exit_code == 0 ? RunState::succeeded : RunState::failed);
  const LeaseClock::duration elapsed = core_->clock.now() - begun_;
  const std::string started = encode_record({run});
  run.exit_code = exit_code;
  run.duration = std::chrono::floor<Millis>(elapsed);
  result_.last_run = run;
  const std::string finished = encode_record({run});
  // Stop retrying two op_timeouts before the lease's deadline, which leaves time for the last try and the release.
  // Otherwise the lease of finished work would be reported as lost.
  const auto spare = time_left(guard.deadline(), core_->clock.now() + 2 * op_timeout_);
  const Cancellation retries{deadline_in(std::min<LeaseClock::duration>(spare, max_finish_retries)), stop};
  // This write does not require the lease. The result is valid as long as the record still shows this run's start.
  const Result<RecordReply> reply = swap({key_, started, finished, retention_of(run, options_)}, retries, on_wait);
  // The observers are told only now, because one that blocks can cost the job its lease. Without a recorded result,
  // the next holder would take the run for an interrupted one, and might repeat it.
  report_run(exit_code == 0 ? Event::Kind::run_succeeded : Event::Kind::run_failed, run, elapsed);
  Error error;
  if (!reply.has_value()) {
    error = reply.error();
  } else if (reply.value().text != finished) {
    error = {Errc::lost, fmt::format("{} no longer has the record of its start", core_->server)};
  }
  std::string text = run_text(run);
  if (error.code) text += fmt::format(", but later callers may not learn that: {}", error.detail);
  conclude(exit_code == 0 ? OnceOutcome::succeeded : OnceOutcome::failed, text, error.code);
}

OnceRun::OnceRun(const Client& client, const LeaseKey& key, const OnceOptions& options, const LeaseOptions& lease)
    : state_(std::make_unique<State>(client, key, options, lease)) {}
OnceRun::~OnceRun() = default;
bool OnceRun::prepare(Millis& wait, const std::stop_token& stop, const OnWait& on_wait) {
  return state_->prepare(wait, stop, on_wait);
}
bool OnceRun::acquire(Millis wait, const Request& request, const std::stop_token& stop) {
  return state_->acquire(wait, request, stop);
}
bool OnceRun::begin(const Guard& guard, const std::stop_token& stop, const OnWait& on_wait) {
  return state_->begin(guard, stop, on_wait);
}
bool OnceRun::cancel() { return state_->cancel(); }
void OnceRun::finish(const Guard& guard, int exit_code, const std::stop_token& stop, const OnWait& on_wait) {
  state_->finish(guard, exit_code, stop, on_wait);
}
void OnceRun::interrupt() { state_->interrupt(); }
const OnceResult& OnceRun::result() const noexcept { return state_->result(); }

}  // namespace redlease::inline v0::detail
