#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/lease/once_record.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

constexpr Millis max_finish_retries{30'000};

// Returns false after a stop request.
Task<bool> sleep_within(Loop& loop, LeaseClock::duration time, const Limits& limits) {
  co_await loop.sleep_until(loop.now() + time, limits);
  co_return !limits.stop.stop_requested();
}

bool sleep_caller(Core& core, LeaseClock::duration time, const Limits& limits) {
  Loop& loop = core.backend().loop();
  return loop.run([&] { return sleep_within(loop, time, limits); });
}

}  // namespace

// OnceRun documents the steps.
struct OnceRun::State {
  State(const Client&, const LeaseKey&, const OnceOptions&, const LeaseOptions&);

  bool prepare(Millis& wait, const std::stop_token&);
  bool begin(const Guard&);
  bool cancel();
  void finish(const Guard&, int exit_code);
  const OnceResult& result() const noexcept { return result_; }

 private:
  Result<RecordReply> swap(const RecordRequest&, const Limits& retries);
  bool is_due(const Limits& retries);
  Limits few_retries() const { return {deadline_in(2 * op_timeout_), {}}; }
  bool conclude(OnceOutcome, std::string_view text, std::error_code = {});
  bool not_started(const Error&);

  const std::shared_ptr<Core> core_;
  const std::string key_, label_;
  const OnceOptions options_;
  const Millis op_timeout_;
  Period period_;
  RecordReply found_;             // by the latest read
  std::optional<StoredRun> run_;  // that record, and after begin() this call's
  std::string started_;           // the record that begin() may have written
  Deadline begun_{};
  OnceResult result_;
};

OnceRun::State::State(const Client& client, const LeaseKey& key, const OnceOptions& options, const LeaseOptions& lease)
    : core_(Core::of(client)),
      key_(job_key(*core_, key)),
      label_(lease.label),
      options_(options),
      op_timeout_(checked(lease).op_timeout_or_default(core_->on_disk)) {
  if (const auto what = validate(options)) throw std::invalid_argument(fmt::format("redlease: OnceOptions::{}", *what));
  if (lease.min_hold) {
    throw std::invalid_argument(
        "redlease: LeaseOptions::min_hold is not for a job that runs once per period, whose record stops late callers");
  }
}

// Repeats the request while that may help. The error is unknown_outcome if any try may have changed the record.
Result<RecordReply> OnceRun::State::swap(const RecordRequest& request, const Limits& retries) {
  bool in_doubt = false;
  for (Backoff backoff(Millis(10), Millis(250));;) {
    Result<RecordReply> reply = request_record(*core_, request, {deadline_in(op_timeout_), retries.stop});
    if (reply.has_value()) return reply;
    Error error = reply.error();
    in_doubt = in_doubt || error.code == Errc::unknown_outcome;
    if (!error.is_final() && LeaseClock::now() < retries.deadline) {
      if (sleep_caller(*core_, backoff.next(), retries)) continue;
      error.code = Errc::cancelled;
    }
    if (in_doubt) error.code = Errc::unknown_outcome;
    return error;
  }
}

bool OnceRun::State::conclude(OnceOutcome outcome, std::string_view text, std::error_code error) {
  result_.outcome = outcome;
  result_.message = fmt::format("job {}: {}", in_quotes(name_under(core_->prefix, key_)), text);
  result_.error = error;
  return false;
}

bool OnceRun::State::not_started(const Error& error) {
  const bool unknown = error.code == Errc::unknown_outcome;
  core_->report({.kind = unknown ? Event::Kind::unknown : Event::Kind::unavailable,
                 .key = name_under(core_->prefix, key_),
                 .error = &error});
  return conclude(unknown ? OnceOutcome::unknown : OnceOutcome::unavailable,
                  fmt::format("not started{}: {}", unknown ? ", but it may count as interrupted" : "", error.detail),
                  error.code);
}

bool OnceRun::State::is_due(const Limits& retries) {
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
                                        period_.name, run_->period, core_->server)});
  }
  const std::optional<OnceOutcome> reason = reason_to_skip(period_, run_, found_.now, options_);
  if (!reason) return true;
  const std::string last = run_ ? run_text(*run_) : "its record may have expired";
  if (reason != OnceOutcome::superseded) return conclude(*reason, "not started again: " + last);
  std::string text = fmt::format("not started, since period {} is over: {}", period_.name, last);
  if (run_ && run_->started_at > found_.now) {
    text += fmt::format(". That is in the future: the clock of {} says {}, and is or was wrong", core_->server,
                        utc_text(found_.now));
  }
  return conclude(*reason, text);
}

bool OnceRun::State::prepare(Millis& wait, const std::stop_token& stop) {
  const Deadline deadline = deadline_in(wait);
  if (!is_due({deadline, stop})) return false;
  if (deadline != Deadline::max()) wait = std::chrono::ceil<Millis>(time_left(deadline, LeaseClock::now()));
  const Millis early = period_.start.value_or(found_.now) - found_.now;
  if (early <= Millis(0) || sleep_caller(*core_, early, {Deadline::max(), stop})) return true;
  return not_started({Errc::cancelled, fmt::format("a stop was requested before period {} began", period_.name)});
}

bool OnceRun::State::begin(const Guard& guard) {
  const GuardState* name = GuardState::of(guard);
  while (name != nullptr && name->lease.context.full_key() != key_) name = name->next.get();
  if (name == nullptr || share_of(name->lease.token.str()).kind != Share::Kind::exclusive) {
    throw std::invalid_argument(
        fmt::format("redlease: job {} needs the exclusive lease of its name, and this guard has none",
                    in_quotes(name_under(core_->prefix, key_))));
  }
  if (!is_due(few_retries())) return false;  // another may have run it while this caller waited
  StoredRun run;
  run.period = period_.name;
  run.period_start = period_.start;
  run.attempt = next_attempt(period_, run_);
  run.token = name->lease.token.str();
  run.fence = name->lease.fence;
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
  Error error{Errc::lost, fmt::format("its lease or its record at {} changed hands. Try again", core_->server)};
  if (!reply.has_value()) error = reply.error();
  // A start in doubt stays in doubt, since it may arrive after its cancellation.
  if ((recorded || error.code == Errc::unknown_outcome) && !cancel()) error.code = Errc::unknown_outcome;
  started_.clear();
  return not_started(error);
}

bool OnceRun::State::cancel() {
  const std::string started = std::exchange(started_, {});
  return started.empty() || swap({key_, started, found_.text, options_.retention}, few_retries()).has_value();
}

void OnceRun::State::finish(const Guard& guard, int exit_code) {
  if (started_.empty()) throw std::logic_error("redlease: OnceRun::finish needs a run that begin() has started");
  const std::string started = std::exchange(started_, {});
  run_->exit_code = exit_code;
  run_->duration = std::chrono::floor<Millis>(core_->clock.now() - begun_);
  run_->state = exit_code == 0 ? RunState::succeeded : RunState::failed;
  result_.last_run = run_;
  const std::string finished = encode_run(*run_);
  // The last try and the release must fit into the lease, or finished work would look like a loss.
  const auto spare = time_left(guard.deadline(), core_->clock.now() + 2 * op_timeout_);
  const Limits retries{deadline_in(std::min<LeaseClock::duration>(spare, max_finish_retries)), {}};
  // It needs no lease: the result is true as long as no other run has started.
  const Result<RecordReply> reply = swap({key_, started, finished, options_.retention}, retries);
  Error error;
  if (!reply.has_value()) {
    error = reply.error();
  } else if (reply.value().text != finished) {
    error = {Errc::lost, fmt::format("{} no longer has the record of its start", core_->server)};
  }
  std::string text = run_text(*run_);
  if (error.code) text += fmt::format(", but later callers may not learn that: {}", error.detail);
  conclude(exit_code == 0 ? OnceOutcome::succeeded : OnceOutcome::failed, text, error.code);
}

OnceRun::OnceRun(const Client& client, const LeaseKey& key, const OnceOptions& options, const LeaseOptions& lease)
    : state_(std::make_unique<State>(client, key, options, lease)) {}
OnceRun::~OnceRun() = default;
bool OnceRun::prepare(Millis& wait, const std::stop_token& stop) { return state_->prepare(wait, stop); }
bool OnceRun::begin(const Guard& guard) { return state_->begin(guard); }
bool OnceRun::cancel() { return state_->cancel(); }
void OnceRun::finish(const Guard& guard, int exit_code) { state_->finish(guard, exit_code); }
const OnceResult& OnceRun::result() const noexcept { return state_->result(); }

}  // namespace redlease::inline v0
