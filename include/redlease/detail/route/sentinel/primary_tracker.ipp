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
// A server is normally recognized as the primary by its run_id, the ID of its process. If the sentinels know no run_id
// yet, the first server that we reach is accepted if a sentinel named its address at most this long before we reached
// it.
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

// Returns whether to trust a sentinel's report whose epoch (the number of its latest failover) is lower than the
// current one. Such a report usually comes from a sentinel that is cut off, but epochs also restart at 0 when the
// sentinels are set up again. A majority of all sentinels is always trusted. Behind a load balancer we may reach only
// one sentinel, so a majority of those in the URL is enough once the current primary is gone.
bool PrimaryTracker::may_lower_epoch(const SentinelReport& to, Reports reports, Deadline now) const {
  if (majority_agrees(to, reports)) return true;
  const bool most_configured_agree = 2 * count_sentinels(reports, &to) > configured_;
  if (!most_configured_agree || !server_.first_failure) return false;
  const bool has_failed_for_long = server_.last_failure - *server_.first_failure >= primary_gone_after;
  const bool has_failed_recently = now - server_.last_failure < primary_gone_after;
  return has_failed_for_long && has_failed_recently;
}

void PrimaryTracker::on_reports(Reports reports, Deadline now) {
  if (reports.empty()) return;
  // A new sentinel at a known address may belong to an unrelated deployment. Its report is ignored if the other
  // sentinels form a majority. No failover is missed by that, because a majority learns of every failover of our
  // primary.
  std::vector<SentinelReport> known(reports.begin(), reports.end());
  std::erase_if(known, [](const SentinelReport& report) { return report.newcomer; });
  if (is_majority(count_sentinels(known), known)) reports = known;
  // The report with the highest epoch wins, since it knows of the latest failover. A tie goes to the primary that more
  // sentinels name, and then to the current one.
  const auto rank = [&](const SentinelReport& report) {
    return std::tuple(report.epoch, count_sentinels(reports, &report), current_ && same_primary(report, *current_));
  };
  SentinelReport best = *std::ranges::max_element(reports, {}, rank);
  if (current_ && best.epoch < current_->epoch && !may_lower_epoch(best, reports, now)) return;
  if (current_ && !same_primary(best, *current_)) server_ = {};
  current_ = std::move(best);
  if (!current_->run_id.empty()) server_.reported_id = current_->run_id;
}

// Returns whether to accept a server with a new run_id (the ID of its process) as the primary. Either the primary has
// restarted, or another server has got its address. The server is accepted if the sentinels, asked again after we first
// saw that run_id, still watch the address. Waiting until they report the new run_id would take up to 10 s.
bool PrimaryTracker::is_confirmed(const std::string& run_id, Reports reports) const {
  bool recent = false;
  bool watched = false;
  bool all_asked_since = true;
  for (const SentinelReport& report : reports) {
    all_asked_since = all_asked_since && report.requested_at >= server_.candidate_since;
    if (!same_primary(report, *current_)) continue;
    if (report.failing_over) return false;
    recent = recent || report.requested_at + recent_report >= server_.candidate_since;
    watched = watched || report.reachable || (!run_id.empty() && report.run_id == run_id);
  }
  if (watched && all_asked_since) return true;
  if (server_.accepted_id) return false;

  // This is the first server to be accepted at this address. The sentinels need not be asked again if its run_id agrees
  // with what they have already reported.
  if (run_id.empty()) return true;
  if (server_.reported_id.empty()) return recent;
  return server_.reported_id == run_id;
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
