// The options, periods and retry rules of run_once(), and the encoding of a job's record.
#include "redlease/detail/lease/once_rules.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <format>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::inline v0 {

std::optional<std::string_view> validate(const OnceOptions& o) noexcept {
  using std::chrono::days;
  constexpr Millis zero{0};
  if (o.period.has_value() == o.period_id.has_value())
    return "period or OnceOptions::period_id is needed, but not both";
  if (o.period) {
    if (*o.period < Millis(10) || *o.period > days(366)) return "period must be between 10 ms and 366 days";
    if (o.offset < zero || o.offset >= *o.period) return "offset must be at least 0 and less than the period";
    if (o.tolerance && (*o.tolerance < zero || *o.tolerance > *o.period / 2)) {
      return "tolerance must be between 0 and half of the period";
    }
  } else {
    const std::string& id = *o.period_id;
    if (id.empty() || id.size() > 64 || !std::ranges::all_of(id, [](char c) { return c > ' ' && c <= '~'; })) {
      return "period_id must be 1 to 64 printable ASCII characters without spaces";
    }
    if (o.offset != zero || o.tolerance) return "period_id has no offset and no tolerance";
  }
  if (o.attempts == 0) return "attempts must be at least 1";
  if (o.retry_delay && (*o.retry_delay < zero || *o.retry_delay > days(1)))
    return "retry_delay must be between 0 and 24 h";
  if (o.period_id && o.retention == forever) return std::nullopt;
  if (o.retention && (*o.retention <= o.period.value_or(zero) || *o.retention > days(3'650))) {
    return "retention must be longer than the period, and at most 3,650 days";
  }
  return std::nullopt;
}

std::string_view to_string(RunState state) noexcept {
  switch (state) {
    case RunState::running: return "running";
    case RunState::succeeded: return "succeeded";
    case RunState::failed: return "failed";
    case RunState::interrupted: return "interrupted";
  }
  return "?";
}

std::string_view to_string(OnceOutcome outcome) noexcept {
  switch (outcome) {
    case OnceOutcome::succeeded: return "succeeded";
    case OnceOutcome::failed: return "failed";
    case OnceOutcome::lost: return "lost";
    case OnceOutcome::succeeded_earlier: return "succeeded_earlier";
    case OnceOutcome::failed_earlier: return "failed_earlier";
    case OnceOutcome::interrupted_earlier: return "interrupted_earlier";
    case OnceOutcome::superseded: return "superseded";
    case OnceOutcome::overrun: return "overrun";
    case OnceOutcome::busy: return "busy";
    case OnceOutcome::unknown: return "unknown";
    case OnceOutcome::unavailable: return "unavailable";
  }
  return "?";
}

namespace detail {
namespace {

// This is 4.5 minutes on purpose. cron fires on whole minutes, and a job that started exactly at the edge of the
// tolerance would fall into either period by chance.
constexpr Millis max_default_tolerance{270'000};
constexpr Millis max_default_retry_delay{10'000};
constexpr Millis long_retention = std::chrono::days(400);  // covers a job that runs once a year
constexpr std::string_view version_tag = "v1 ", cancelled_tag = "cancelled=", previous_tag = "previous=";

Millis result_retention(const OnceOptions& options) {
  if (options.retention) return *options.retention;
  return options.period ? std::max<Millis>(10 * *options.period, std::chrono::days(1)) : long_retention;
}

bool is_before(const StoredRun& run, const Period& period) {
  return period.start ? *run.period_start < *period.start : run.period < period.name;
}

bool is_after(const StoredRun& run, const Period& period, const OnceOptions& options) {
  return period.start ? *run.period_start >= *period.start + *options.period : run.period > period.name;
}

// The record has "-" in place of a number that is missing.
std::string record_word(std::optional<Millis> duration) { return duration ? fmt::to_string(duration->count()) : "-"; }
std::string record_word(std::optional<ServerTime> time) { return time ? record_word(time->time_since_epoch()) : "-"; }

// docs/protocol.md lists the words of the record.
std::string encode_run(const StoredRun& run) {
  const std::string result = run.exit_code ? fmt::format("{} {}", *run.exit_code, run.duration->count()) : "- -";
  return fmt::format("{} {} {} {} {} {} {} {}{} {} {} {} {}", run.token, run.period, record_word(run.period_start),
                     run.attempt, to_integer(run.fence), record_word(run.started_at), result, previous_tag,
                     run.previous_success, record_word(run.previous_success_at), record_word(run.period_length),
                     run.holder, run.label);
}

std::optional<StoredRun> decode_run(const std::string_view whole, bool held) {
  std::string_view text = whole;
  StoredRun run;
  run.token = take_word(text);
  run.period = take_word(text);
  if (const auto start = number_in<Millis::rep>(take_word(text))) run.period_start = ServerTime(Millis(*start));
  run.attempt = number_in<std::uint32_t>(take_word(text)).value_or(0);
  run.fence = FencingToken{number_in<std::uint64_t>(take_word(text)).value_or(0)};
  run.started_at = ServerTime(Millis(number_in<Millis::rep>(take_word(text)).value_or(0)));
  run.exit_code = number_in<int>(take_word(text));
  const Millis duration(number_in<Millis::rep>(take_word(text)).value_or(0));
  if (text.starts_with(previous_tag)) run.previous_success = take_word(text).substr(previous_tag.size());
  if (const auto end = number_in<Millis::rep>(take_word(text))) run.previous_success_at = ServerTime(Millis(*end));
  if (const auto length = number_in<Millis::rep>(take_word(text)); length > 0) run.period_length = Millis(*length);
  run.holder = take_word(text);
  run.label = text;
  if (run.exit_code) {
    run.duration = duration;
    run.state = *run.exit_code == 0 ? RunState::succeeded : RunState::failed;
  } else {
    run.state = held ? RunState::running : RunState::interrupted;
  }
  // Encoding the run again gives another text if any field was missing or malformed.
  if (encode_run(run) != whole) return std::nullopt;
  return run;
}

std::string start_text(const RunRecord& run) {
  return fmt::format("started at {} by {}", utc_text(run.started_at),
                     in_quotes(run.label.empty() ? run.holder : run.holder + ' ' + run.label));
}

std::string duration_text(Millis time) {
  using namespace std::chrono;
  if (time >= hours(2)) return fmt::format("{} h", round<hours>(time).count());
  if (time >= minutes(2)) return fmt::format("{} min", round<minutes>(time).count());
  return fmt::format("{} s", round<seconds>(std::max(time, Millis(0))).count());
}

}  // namespace

Period period_at(ServerTime now, const OnceOptions& options) {
  if (options.period_id) return {*options.period_id, std::nullopt};
  const Millis length = *options.period;
  const ServerTime latest = now + options.tolerance.value_or(std::min(length / 4, max_default_tolerance));
  const ServerTime start = latest - (latest.time_since_epoch() + length - options.offset) % length;
  return {utc_text(start), start};
}

std::uint32_t next_attempt(const Period& period, const std::optional<StoredRun>& last) {
  return !last || is_before(*last, period) ? 1 : last->attempt + 1;
}

std::optional<OnceOutcome> reason_to_skip(const Period& period, const std::optional<StoredRun>& last, ServerTime now,
                                          const OnceOptions& options) {
  // If the caller has waited for longer than results are kept, the period may have run and its record expired since.
  if (period.start && now >= *period.start + result_retention(options)) return OnceOutcome::superseded;
  if (!last || is_before(*last, period)) return std::nullopt;
  if (is_after(*last, period, options)) return OnceOutcome::superseded;
  if (last->state == RunState::succeeded) return OnceOutcome::succeeded_earlier;
  if (last->state == RunState::running || last->attempt < options.attempts) return std::nullopt;
  return last->state == RunState::failed ? OnceOutcome::failed_earlier : OnceOutcome::interrupted_earlier;
}

bool has_forgotten(const JobRecord& record, const StoredRun& seen, const Period& period) {
  if (record.cancelled == seen.fence) return false;
  const std::optional<StoredRun>& last = record.last_run;
  return !last || is_before(*last, period) || (last->period == seen.period && last->attempt < seen.attempt);
}

Millis retry_delay_left(const StoredRun& last, ServerTime now, const OnceOptions& options) {
  const Millis delay =
      options.retry_delay.value_or(std::min(options.period.value_or(Millis::max()) / 10, max_default_retry_delay));
  if (!last.duration) return delay;  // nobody knows when an interrupted run has ended
  return std::clamp(last.started_at + *last.duration + delay - now, Millis(0), delay);
}

Millis retention_of(const std::optional<StoredRun>& run, const OnceOptions& options) {
  // A run without a result may be hanging, so its record is kept for long. If the record expired, later callers would
  // see only a busy lease, and could not report `overrun`.
  const bool may_hang = run && !run->exit_code;
  return may_hang ? std::max(result_retention(options), long_retention) : result_retention(options);
}

// An id may stay in a start script for years, and its job must not run again while callers still ask for it. A period
// of a length ends before its record does. Extending that record would only prolong the harm of a clock that was ahead.
Millis retention_after_read(const OnceOptions& options) {
  return options.period_id ? result_retention(options) : Millis(0);
}

// A record consists of the format's version, then "cancelled=FENCE " if a run was cancelled, and then the last run if
// there is one.
std::string encode_record(const JobRecord& record) {
  std::string text(version_tag);
  if (record.cancelled != FencingToken{}) text += fmt::format("{}{} ", cancelled_tag, to_integer(record.cancelled));
  if (record.last_run) text += encode_run(*record.last_run);
  return text;
}

bool has_newer_format(const RecordReply& reply) noexcept {
  const std::string_view text = reply.text;
  return text.size() > 1 && text[0] == 'v' && text[1] >= '2' && text[1] <= '9';
}

std::optional<JobRecord> decode_record(const RecordReply& reply) {
  std::string_view text = reply.text;
  JobRecord record;
  if (text.empty()) return record;
  if (!text.starts_with(version_tag)) return std::nullopt;
  text.remove_prefix(version_tag.size());
  if (text.starts_with(cancelled_tag)) {
    const auto fence = number_in<std::uint64_t>(take_word(text).substr(cancelled_tag.size()));
    if (!fence) return std::nullopt;
    record.cancelled = FencingToken{*fence};
  }
  if (text.empty()) return record;
  record.last_run = decode_run(text, reply.held);
  if (!record.last_run) return std::nullopt;
  record.last_run->read_at = reply.now;
  return record;
}

std::string utc_text(ServerTime time) {
  // This text names the periods in stored records, so it must never change.
  const auto second = std::chrono::floor<std::chrono::seconds>(time);
  return time == second ? std::format("{:%FT%T}Z", second) : std::format("{:%FT%T}Z", time);
}

std::string run_text(const RunRecord& run) {
  std::string result = "succeeded";
  if (run.state == RunState::running) result = "is running";
  if (run.state == RunState::failed) result = fmt::format("failed with exit code {}", *run.exit_code);
  if (run.state == RunState::interrupted) result = "was interrupted, and its progress is unknown";
  return fmt::format("period {} {} (attempt {}, {})", run.period, result, run.attempt, start_text(run));
}

std::string lost_run_text(std::string_view job, const RunRecord& run) {
  if (run.state != RunState::succeeded && run.state != RunState::failed)
    return fmt::format("job {} lost its lease: {}", in_quotes(job), run_text(run));
  return fmt::format(
      "job {}: the work for {}, but another run may have overlapped it, because its lease was lost meanwhile",
      in_quotes(job), run_text(run));
}

std::string overrun_text(const RunRecord& running, const Period& period, ServerTime now) {
  return fmt::format("period {} is still running, for {}; {} was not started (the run was {})", running.period,
                     duration_text(now - running.started_at), period.name, start_text(running));
}

}  // namespace detail
}  // namespace redlease::inline v0
