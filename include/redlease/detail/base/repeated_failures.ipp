#include "redlease/detail/base/repeated_failures.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace redlease::inline v0::detail {
namespace {

// Removes from an error's text what differs from one request to the next: names, which are in quotes, and numbers.
std::string without_names_and_numbers(std::string_view text) {
  std::string rest;
  bool is_quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const bool is_digit = c >= '0' && c <= '9';
    if (is_quoted && c == '\\') {
      ++i;  // the next character is escaped, so it cannot end the name
    } else if (c == '"') {
      is_quoted = !is_quoted;
    } else if (!is_quoted && !is_digit) {
      rest += c;
    }
  }
  return rest;
}

// Returns a text that is the same for all repeats of a failure. It includes the error's message, because different
// problems can have the same code: a server that is loading and one that is out of memory both give Errc::not_ready.
std::string failure_identity(const Event& event) {
  return fmt::format("{} {} {} {}", to_string(event.kind), event.server, event.error->code.value(),
                     without_names_and_numbers(event.error->detail));
}

}  // namespace

bool RepeatedFailures::count_if_repeated(const Event& event, Deadline now) {
  const std::string identity = failure_identity(event);
  const MutexLock lock(mutex_);
  const auto known = entries_.find(identity);
  if (known == entries_.end()) {
    const Entry entry{.summary = {.kind = event.kind, .server = std::string(event.server), .last_at = now},
                      .due = now + interval};
    entries_.emplace(identity, entry);
    next_due_ = std::min(next_due_.load(), entry.due);
    return false;
  }
  Summary& summary = known->second.summary;
  ++summary.repeats;
  summary.last_at = now;
  summary.last_error = event.error->detail;
  return true;
}

bool RepeatedFailures::end_outage(std::string_view server) {
  const MutexLock lock(mutex_);
  bool had_failed = false;
  for (auto& [identity, entry] : entries_) {
    if (entry.summary.kind != Event::Kind::connect_failed || entry.summary.server != server) continue;
    entry.is_over = true;
    had_failed = true;
  }
  if (!had_failed) return false;
  // Have the counts of all repeated failures logged now, and not only those of this server. The event of a failed
  // request has the URL of the whole cluster or quorum, so we cannot tell whether it belongs to the node that is back.
  for (auto& [identity, entry] : entries_) entry.due = Deadline::min();
  next_due_ = Deadline::min();
  return true;
}

std::vector<RepeatedFailures::Summary> RepeatedFailures::take_due(Deadline now) {
  std::vector<Summary> summaries;
  if (now < next_due_.load()) return summaries;

  const MutexLock lock(mutex_);
  Deadline next_due = Deadline::max();
  for (auto each = entries_.begin(); each != entries_.end();) {
    Entry& entry = each->second;
    if (entry.due <= now) {
      if (entry.summary.repeats > 0) summaries.push_back(entry.summary);
      entry.summary.repeats = 0;
      entry.due = entry.summary.last_at + interval;
    }
    const bool has_stopped = entry.is_over || entry.due <= now;
    if (has_stopped) {
      each = entries_.erase(each);
    } else {
      next_due = std::min(next_due, entry.due);
      ++each;
    }
  }
  next_due_ = next_due;
  return summaries;
}

}  // namespace redlease::inline v0::detail
