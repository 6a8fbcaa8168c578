// This file implements the Logger of observer.hpp: the level of each event, and the format of its line.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <iterator>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/repeated_failures.hpp"
#include "redlease/detail/os/fork.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0 {
namespace {

struct EventRow {
  Event::Kind kind;
  std::string_view name;
  Logger::Level level;
};

constexpr auto event_rows = [] {
  using enum Event::Kind;
  using enum Logger::Level;
  return std::to_array<EventRow>({
      {acquired, "acquired", info},
      {busy, "busy", info},
      {unknown, "unknown", warning},
      {unavailable, "unavailable", warning},
      {wait_started, "wait_started", debug},
      {wait_ended, "wait_ended", debug},
      {renewed, "renewed", debug},
      {renew_failed, "renew_failed", warning},
      {lost, "lost", error},
      {released, "released", info},
      {release_failed, "release_failed", warning},
      {abandoned, "abandoned", info},
      {withdrawn, "withdrawn", debug},
      {withdraw_failed, "withdraw_failed", warning},
      {connected, "connected", debug},
      {connect_failed, "connect_failed", warning},
      {polling, "polling", warning},
      {eviction_risk, "eviction_risk", warning},
      {tls_reload_failed, "tls_reload_failed", warning},
      {stalled, "stalled", warning},
      {dropped, "dropped", warning},
      {run_succeeded, "run_succeeded", info},
      {run_failed, "run_failed", warning},
      {run_interrupted, "run_interrupted", warning},
      {stop_requested, "stop_requested", warning},
      {run_skipped, "run_skipped", debug},
      {write_refused, "write_refused", warning},
      {write_failed, "write_failed", warning},
      {write_unconfirmed, "write_unconfirmed", warning},
      {write_unknown, "write_unknown", warning},
  });
}();

EventRow event_row(Event::Kind kind) noexcept {
  const auto* const row = std::ranges::find(event_rows, kind, &EventRow::kind);
  return row != event_rows.end() ? *row : EventRow{kind, "?", Logger::Level::warning};
}

Logger::Level level_of(const Event& event) noexcept {
  // After a loss, the `lost` event has already been logged as an error. An outage can end thousands of leases,
  // and a second warning for each of them would say nothing new.
  if (event.kind == Event::Kind::release_failed && event.loss) return Logger::Level::debug;
  // A program that stops its own call needs no warning, unless that leaves its data in doubt.
  const bool is_cancelled = event.error != nullptr && event.error->code == Errc::cancelled;
  const bool needs_look = event.kind == Event::Kind::write_unknown || event.kind == Event::Kind::write_failed;
  if (is_cancelled && !needs_look) return Logger::Level::info;
  if (event.kind == Event::Kind::busy && event.error != nullptr) return Logger::Level::warning;
  // A wait can ask many times a second, and a standby waits for ever.
  if (event.kind == Event::Kind::busy && event.attempts > 1) return Logger::Level::debug;
  if (event.kind == Event::Kind::wait_ended && event.error != nullptr) {
    const bool has_stood_by = event.standby && event.outcome == AcquireOutcome::busy;
    return has_stood_by ? Logger::Level::info : Logger::Level::warning;
  }
  return event_row(event.kind).level;
}

// Whether this is a warning that an outage, or a key that never expires, causes for every request. The Logger writes
// the first such warning, and only counts the repeats. A write that is unknown or half done is never one of them,
// because somebody has to look at the data of each.
bool is_failed_request(const Event& event) noexcept {
  if (event.error == nullptr || level_of(event) != Logger::Level::warning) return false;
  using enum Event::Kind;
  constexpr std::array kinds{busy,           unknown,         unavailable,    wait_ended,    renew_failed,
                             release_failed, withdraw_failed, connect_failed, write_refused, write_unconfirmed};
  return std::ranges::find(kinds, event.kind) != kinds.end();
}

// A Logger in a global variable is destroyed during exit(), possibly after the logging library that its sink calls. So
// once the process is exiting, a Logger's destructor no longer writes its last summaries of repeated failures.
std::atomic<bool> process_is_exiting{false};

// Registers an exit handler that sets process_is_exiting. exit() runs handlers and destructors in the reverse order of
// their registration. The sink may create static objects when it is first used. So this function is called only after
// the sink has written a line, which makes the handler run before those objects are destroyed.
void watch_for_exit() noexcept {
  static std::atomic<bool> is_registered{false};
  if (is_registered.exchange(true)) return;
  std::atexit([] { process_is_exiting = true; });
}

// Builds one line of name=value pairs. Empty texts and zero durations are left out.
class LogLine {
 public:
  explicit LogLine(std::string_view kind) : text_(kind) {}

  template <class Value>
  void add(std::string_view name, const Value& value) {
    fmt::format_to(std::back_inserter(text_), " {}={}", name, value);
  }
  void add_quoted(std::string_view name, std::string_view text) {
    if (!text.empty()) add(name, detail::in_quotes(text));
  }
  // Adds a value, in quotes if it contains spaces or special characters. A holder's name from another client may
  // contain those, and so may a socket's path.
  void add_word(std::string_view name, std::string_view word) {
    const auto needs_quotes = [](char c) { return c <= ' ' || c > '~' || c == '"' || c == '='; };
    if (word.empty() || std::ranges::any_of(word, needs_quotes)) {
      add_quoted(name, word);
    } else {
      add(name, word);
    }
  }
  void add_duration(std::string_view name, std::chrono::nanoseconds time) {
    if (time.count() != 0) add(name, fmt::format("{:.3f}ms", std::chrono::duration<double, std::milli>(time).count()));
  }

  std::string_view text() const noexcept { return text_; }

 private:
  std::string text_;
};

LogLine line_of(const Event& event) {
  LogLine line(to_string(event.kind));
  line.add_quoted("key", event.key);
  line.add_word("server", event.server);
  // The line of an attempt begins with its outcome already.
  if (event.outcome && event.kind == Event::Kind::wait_ended) line.add("outcome", to_string(*event.outcome));
  if (event.fence) line.add("fence", to_integer(*event.fence));
  line.add_word("holder", event.holder);
  line.add_quoted("label", event.label);
  line.add_duration("elapsed", event.elapsed);
  line.add_duration("held", event.held);
  line.add_duration("slack", event.slack);
  if (event.attempts != 0) line.add("attempts", event.attempts);
  if (event.count != 0) line.add("count", event.count);
  if (event.loss) line.add("loss", to_string(*event.loss));
  if (event.stop_cause) line.add("cause", to_string(*event.stop_cause));
  if (event.error != nullptr) line.add_quoted("error", event.error->detail);
  return line;
}

LogLine line_of(const detail::RepeatedFailures::Summary& summary) {
  LogLine line(to_string(summary.kind));
  line.add_word("server", summary.server);
  line.add("repeats", summary.repeats);
  line.add_duration("since_last", LeaseClock::now() - summary.last_at);
  line.add_quoted("error", summary.last_error);
  return line;
}

}  // namespace

std::string_view to_string(Event::Kind kind) noexcept { return event_row(kind).name; }

std::string_view to_string(Logger::Level level) noexcept {
  switch (level) {
    case Logger::Level::debug: return "debug";
    case Logger::Level::info: return "info";
    case Logger::Level::warning: return "warning";
    case Logger::Level::error: return "error";
  }
  return "?";
}

class Logger::State {
 public:
  State(Sink sink, Level threshold) : sink_(std::move(sink)), threshold_(threshold) {
    if (!sink_) throw std::invalid_argument("redlease: a Logger needs a sink, and this function is empty");
  }

  ~State() {
    if (process_is_exiting) return;
    try {
      write_summaries(Deadline::max());
    } catch (...) {
      // There is nowhere to report that the log has failed.
    }
  }

  void log(const Event& event) {
    detail::RepeatedFailures& failures = failures_.get();
    bool is_back = false;
    if (event.kind == Event::Kind::connected) is_back = failures.end_outage(event.server);
    if (!failures.empty()) write_summaries(LeaseClock::now());

    const Level level = is_back ? Level::info : level_of(event);
    if (level < threshold_) return;
    const bool counts_repeats = is_failed_request(event);
    if (counts_repeats) {
      const bool is_repeat = failures.count_if_repeated(event, LeaseClock::now());
      if (is_repeat) return;
    }
    write(level, line_of(event));
    if (counts_repeats) watch_for_exit();
  }

 private:
  void write_summaries(Deadline due_by) {
    for (const auto& summary : failures_.get().take_due(due_by)) write(Level::warning, line_of(summary));
  }

  void write(Level level, const LogLine& line) const noexcept {
    try {
      sink_(level, line.text());
    } catch (...) {
      // A sink that fails for one line still gets the next one.
    }
  }

  const Sink sink_;
  const Level threshold_;
  // Counts repeated failures, separately in each process. A forked child must neither report its parent's failures, nor
  // wait for its parent's mutex.
  detail::PerProcess<detail::RepeatedFailures> failures_{[] { return new detail::RepeatedFailures; }};
};

Logger::Logger(Sink sink, Level threshold) : state_(std::make_shared<State>(std::move(sink), threshold)) {}

void Logger::on_event(const Event& event) noexcept {
  try {
    state_->log(event);
  } catch (...) {
    // There was no memory for the line. That must not end the work, and there is nowhere to report it.
  }
}

}  // namespace redlease::inline v0
