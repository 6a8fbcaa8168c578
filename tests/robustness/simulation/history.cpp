#include "history.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <vector>

#include "redlease/detail/backend/redis/scripts.hpp"

namespace redlease::sim {
namespace {

struct Line {
  Duration at;
  std::string actor, text;  // a milestone has no actor
};
std::vector<Line> lines;
bool tracing = false;

void add_to_digest(std::string_view bytes) noexcept {
  const auto time = static_cast<std::uint64_t>(now().count());
  summary().digest = Dice(summary().digest + time).roll() ^ std::hash<std::string_view>{}(bytes);
}

void print_line(const Line& line) {
  fmt::print("{:11.6f}  {:<14} {}\n", std::chrono::duration<double>(line.at).count(),
             line.actor.empty() ? "==============" : line.actor, line.text);
  if (tracing) std::fflush(stdout);  // so that the trace is complete even if the run crashes
}

std::string readable(std::string_view word) {
  using S = detail::Scripts;
  static constexpr std::pair<detail::Script, std::string_view> scripts[]{
      {S::acquire, "acquire"},
      {S::renew, "renew"},
      {S::release, "release"},
      {S::queue_acquire, "queue/acquire"},
      {S::queue_release, "queue/release"},
      {S::shares_acquire, "shares/acquire"},
      {S::shares_release, "shares/release"},
      {S::shares_renew, "shares/renew"},
      {S::shares_acquire_uncontended, "shares/acquire_uncontended"},
      {S::shares_release_uncontended, "shares/release_uncontended"},
      {S::exclusive_adopt, "adopt"},
      {S::exclusive_touch, "touch"},
      {S::data_acquire, "data/acquire"},
      {S::data_read, "data/read"},
      {S::data_write, "data/write"},
      {S::touch_record, "touch_record"},
      {S::keep_meta, "keep_meta"},
      {S::quorum_acquire, "acquire"},
      {S::quorum_raise, "raise"},
      {S::quorum_renew, "renew"},
      {S::quorum_release, "release"}};
  for (const auto& [script, name] : scripts) {
    if (word == script.sha() || word == script.source()) return std::string(name);
  }
  std::string text(word.substr(0, 120));
  std::erase(text, '\r');
  std::ranges::replace(text, '\n', ' ');
  return text;
}

}  // namespace

Summary& summary() noexcept {
  static Summary instance;
  return instance;
}

void enable_trace() noexcept { tracing = true; }

void record_event(std::string_view actor, const std::string& text) {
  add_to_digest(actor);
  add_to_digest(text);
  lines.push_back({now(), std::string(actor), text});
  if (tracing) print_line(lines.back());
}

void record_milestone(const std::string& text) { record_event({}, text); }

void record_command(std::string_view server, std::string_view client, std::span<const std::string_view> words,
                    std::string_view reply) {
  for (const std::string_view word : words) add_to_digest(word);
  add_to_digest(reply);
  if (!tracing) return;
  std::string text = fmt::format("  from {}:", client);
  for (const std::string_view word : words) {
    if (word.find("}lease:") == word.npos) text += ' ' + readable(word);
  }
  print_line({now(), std::string(server), fmt::format("{} -> {}", text, readable(reply))});
}

void report_violation(std::string_view check, std::string_view subject, const std::string& text) {
  constexpr std::ptrdiff_t max_events = 30;
  const auto is_relevant = [&](const Line& line) { return line.text.find(subject) != std::string::npos; };
  std::ptrdiff_t remaining = std::ranges::count_if(lines, is_relevant);
  for (const Line& line : lines) {
    const bool is_recent = is_relevant(line) && remaining-- <= max_events;
    if (!tracing && (is_recent || line.actor.empty())) print_line(line);
  }
  print_line({now(), "VIOLATION", fmt::format("{}: {} {}", check, subject, text)});
  std::fflush(stdout);
  std::_Exit(1);
}

std::string in_millis(Duration time) {
  return fmt::format("{:.3f} ms", std::chrono::duration<double, std::milli>(time).count());
}

}  // namespace redlease::sim
