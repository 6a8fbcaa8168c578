#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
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
  });
}();

EventRow event_row(Event::Kind kind) noexcept {
  const auto* const row = std::ranges::find(event_rows, kind, &EventRow::kind);
  return row != event_rows.end() ? *row : EventRow{kind, "?", Logger::Level::warning};
}

Logger::Level level_of(const Event& event) noexcept {
  // If a release is the first to find a loss, there is no event `lost` for it.
  const bool found_loss = event.loss == LossCause::gone || event.loss == LossCause::taken;
  if (found_loss) return Logger::Level::error;
  // A program that stops its own wait needs no warning.
  if (event.error != nullptr && event.error->code == Errc::cancelled) return Logger::Level::info;
  return event_row(event.kind).level;
}

// Builds one line. A pair without a value is left out.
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
  // The holder's name may come from another client, and a socket's path may have spaces.
  void add_word(std::string_view name, std::string_view word) {
    const auto needs_quotes = [](char c) { return c <= ' ' || c > '~' || c == '"' || c == '='; };
    if (word.empty() || std::ranges::any_of(word, needs_quotes)) return add_quoted(name, word);
    add(name, word);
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
  if (event.fence) line.add("fence", to_integer(*event.fence));
  line.add_word("holder", event.holder);
  line.add_quoted("label", event.label);
  line.add_duration("elapsed", event.elapsed);
  line.add_duration("held", event.held);
  line.add_duration("slack", event.slack);
  if (event.attempts != 0) line.add("attempts", event.attempts);
  if (event.count != 0) line.add("count", event.count);
  if (event.loss) line.add("loss", to_string(*event.loss));
  if (event.error != nullptr) line.add_quoted("error", event.error->detail);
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

Logger::Logger(Sink sink, Level threshold) : sink_(std::move(sink)), threshold_(threshold) {
  if (!sink_) throw std::invalid_argument("redlease: a Logger needs a sink, and this function is empty");
}

void Logger::on_event(const Event& event) noexcept {
  const Level level = level_of(event);
  if (level < threshold_) return;
  try {
    sink_(level, line_of(event).text());
  } catch (...) {
    // A log that fails must not end the work, and there is nowhere to report it.
  }
}

}  // namespace redlease::inline v0
