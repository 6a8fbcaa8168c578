#include "redlease/detail/route/sentinel/primary_tracker.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace redlease::inline v0::detail {
namespace {

// How long connections to the primary must fail before it counts as gone. One timeout proves nothing.
constexpr Millis primary_gone_after{3'000};
// A report of this age needs no second one to confirm it.
constexpr Millis recent_report{1'000};

bool same_primary(const SentinelReport& a, const SentinelReport& b) noexcept {
  return a.host == b.host && a.port == b.port;
}

std::size_t count_sentinels(PrimaryTracker::Reports reports, const SentinelReport* agreeing_with = nullptr) {
  std::set<std::string_view> ids;
  for (const SentinelReport& report : reports) {
    if (agreeing_with == nullptr || same_primary(report, *agreeing_with)) ids.insert(report.sentinel_id);
  }
  return ids.size();
}

}  // namespace

bool PrimaryTracker::is_majority(std::size_t sentinels, Reports reports) const {
  std::size_t all = std::max(configured_, count_sentinels(reports));
  for (const SentinelReport& report : reports) all = std::max(all, report.group_size);
  return sentinels > 1 && 2 * sentinels > all;
}

bool PrimaryTracker::has_majority(Reports reports) const {
  std::vector<SentinelReport> counted(reports.begin(), reports.end());
  std::erase_if(counted, [&](const SentinelReport& report) {
    return current_ && report.epoch == current_->epoch && !same_primary(report, *current_);
  });
  return is_majority(count_sentinels(counted), reports);
}

bool PrimaryTracker::majority_agrees(const SentinelReport& with, Reports reports) const {
  return is_majority(count_sentinels(reports, &with), reports);
}

// A lower epoch usually comes from a sentinel that is cut off. But epochs restart at 0 when a group is set up again,
// and behind a balancer only one sentinel can say so.
bool PrimaryTracker::may_lower_epoch(const SentinelReport& to, Reports reports, Deadline now) const {
  if (majority_agrees(to, reports)) return true;
  return 2 * count_sentinels(reports, &to) > configured_ && server_.first_failure &&
         server_.last_failure - *server_.first_failure >= primary_gone_after &&
         now - server_.last_failure < primary_gone_after;
}

void PrimaryTracker::on_reports(Reports reports, Deadline now) {
  if (reports.empty()) return;
  // A newcomer may belong to another group. A majority without it learns of every failover of ours.
  std::vector<SentinelReport> known(reports.begin(), reports.end());
  std::erase_if(known, [](const SentinelReport& report) { return report.newcomer; });
  if (is_majority(count_sentinels(known), known)) reports = known;
  const auto rank = [&](const SentinelReport& report) {
    return std::tuple(report.epoch, count_sentinels(reports, &report), current_ && same_primary(report, *current_));
  };
  SentinelReport best = *std::ranges::max_element(reports, {}, rank);
  if (current_ && best.epoch < current_->epoch && !may_lower_epoch(best, reports, now)) return;
  if (current_ && !same_primary(best, *current_)) server_ = {};
  current_ = std::move(best);
  if (!current_->run_id.empty()) server_.reported_id = current_->run_id;
}

// A new run_id is a primary that has restarted, or another server that got its address. The sentinels decide: it is
// the primary if they still watch that address now. Waiting until they report the run_id would take up to 10 s.
bool PrimaryTracker::is_confirmed(const std::string& run_id, Reports reports) const {
  bool recent = false, watched = false, all_asked_since = true;
  for (const SentinelReport& report : reports) {
    all_asked_since = all_asked_since && report.requested_at >= server_.candidate_since;
    if (!same_primary(report, *current_)) continue;
    if (report.failing_over) return false;
    recent = recent || report.requested_at + recent_report >= server_.candidate_since;
    watched = watched || report.reachable || (!run_id.empty() && report.run_id == run_id);
  }
  const bool expected = run_id.empty() || (server_.reported_id.empty() ? recent : server_.reported_id == run_id);
  return (!server_.accepted_id && expected) || (watched && all_asked_since);
}

bool PrimaryTracker::on_connected(const std::string& run_id, Reports reports, Deadline now) {
  server_.first_failure.reset();
  if (server_.accepted_id != run_id) {
    if (server_.candidate_id != run_id) {
      server_.candidate_id = run_id;
      server_.candidate_since = now;
    }
    if (!is_confirmed(run_id, reports)) return false;
    server_.accepted_id = run_id;
  }
  return true;
}

void PrimaryTracker::on_failure(Deadline now) noexcept {
  if (!server_.first_failure) server_.first_failure = now;
  server_.last_failure = now;
}

}  // namespace redlease::inline v0::detail
