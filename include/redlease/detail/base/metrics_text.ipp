// Writes a MetricsSnapshot in Prometheus' text format, for Metrics::to_prometheus().
#include <array>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include "redlease/metrics.hpp"
#include "redlease/url.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

// Appends one label to a list such as a="1",b="2". The value must need no escaping.
std::string with_label(std::string_view labels, std::string_view name, std::string_view value) {
  const std::string_view comma = labels.empty() ? "" : ",";
  return fmt::format(R"({}{}{}="{}")", labels, comma, name, value);
}

// Prometheus rejects the whole text if a label contains a single invalid byte. So such bytes are written as %XX, as in
// URLs. A server's name is a URL already, and keeps its percent signs.
std::string server_label(std::string_view server) { return Url::encoded(server, "!#$%&'()*+,-./:;<=>?@[]^_`{|}~"); }
std::string group_label(std::string_view group) { return Url::encoded(group, " !#$&'()*+,-./:;<=>?@[]^_`{|}~"); }

// Builds the text. Call family() for each metric, and then the functions that add its samples.
class Exposition {
 public:
  // `labels` are added to every sample. The snapshot must outlive this object.
  Exposition(const MetricsSnapshot& snapshot, std::string_view labels) {
    if (snapshot.groups.empty()) groups_.push_back({std::string(labels), &snapshot});
    for (const MetricsSnapshot::Group& group : snapshot.groups)
      groups_.push_back({with_label(labels, "group", group_label(group.name)), &group});
  }

  void family(std::string_view name, std::string_view type, std::string_view help) {
    family_ = fmt::format("redlease_{}", name);
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", family_, help, type);
  }

  // `suffix` is appended to the name of the family, as histograms need it.
  template <class Value>
  void sample(std::string_view labels, Value value, std::string_view suffix = "") {
    text_ += family_;
    text_ += suffix;
    if (!labels.empty()) text_ += fmt::format("{{{}}}", labels);
    text_ += fmt::format(" {}\n", number(value));
  }

  // These functions add the samples of one member of LeaseMetrics for each group of leases, or for all leases if
  // there are no groups.
  template <class Value>
  void by_group(Value LeaseMetrics::* member) {
    for (const Group& group : groups_) sample(group.labels, group.metrics->*member);
  }
  void by_group(std::uint64_t LeaseMetrics::Calls::* member, std::string_view outcome) {
    for (const Group& group : groups_)
      sample(with_label(group.labels, "outcome", outcome), group.metrics->calls.*member);
  }
  template <class Value>
  void by_group(Value LeaseMetrics::* member, std::string_view label, std::string_view value) {
    for (const Group& group : groups_) sample(with_label(group.labels, label, value), group.metrics->*member);
  }
  void by_group(LeaseMetrics::Histogram LeaseMetrics::* member) {
    for (const Group& group : groups_) {
      const LeaseMetrics::Histogram& histogram = group.metrics->*member;
      for (const auto& bucket : histogram.buckets)
        sample(with_label(group.labels, "le", number(bucket.le)), bucket.count, "_bucket");
      sample(with_label(group.labels, "le", "+Inf"), histogram.count, "_bucket");
      sample(group.labels, histogram.sum, "_sum");
      sample(group.labels, histogram.count, "_count");
    }
  }

  std::string text() && { return std::move(text_); }

 private:
  struct Group {
    std::string labels;
    const LeaseMetrics* metrics;
  };

  static std::uint64_t number(std::uint64_t n) { return n; }
  static std::int64_t number(std::chrono::sys_seconds time) { return time.time_since_epoch().count(); }
  // Writes a duration as seconds, with as few digits as possible and without an exponent. fmt has no such format.
  static std::string number(std::chrono::nanoseconds d) {
    std::array<char, 40> digits{};
    const double seconds = std::chrono::duration<double>(d).count();
    return {digits.begin(), std::to_chars(digits.begin(), digits.end(), seconds, std::chars_format::fixed).ptr};
  }

  std::vector<Group> groups_;
  std::string family_;
  std::string text_;
};

void add_lease_metrics(Exposition& out) {
  out.family("acquire_calls_total", "counter", "Calls to acquire a lease, by their final outcome.");
  out.by_group(&LeaseMetrics::Calls::acquired, "acquired");
  out.by_group(&LeaseMetrics::Calls::busy, "busy");
  out.by_group(&LeaseMetrics::Calls::wait_timed_out, "wait_timed_out");
  out.by_group(&LeaseMetrics::Calls::unknown, "unknown");
  out.by_group(&LeaseMetrics::Calls::unavailable, "unavailable");
  out.by_group(&LeaseMetrics::Calls::cancelled, "cancelled");
  out.family("acquires_total", "counter", "Tries to acquire a lease; one that waits makes several.");
  out.by_group(&LeaseMetrics::acquired, "outcome", "acquired");
  out.by_group(&LeaseMetrics::busy, "outcome", "busy");
  out.by_group(&LeaseMetrics::unknown, "outcome", "unknown");
  out.by_group(&LeaseMetrics::unavailable, "outcome", "unavailable");
  out.family("acquire_duration_seconds", "histogram", "How long each try to acquire took, whatever its outcome.");
  out.by_group(&LeaseMetrics::acquire_time);
  out.family("acquires_failing_seconds", "gauge",
             "The time from the first to the latest of the tries that have failed in a row.");
  out.by_group(&LeaseMetrics::acquires_failing);

  out.family("waits_in_progress", "gauge", "Acquires that are waiting for a lease now.");
  out.by_group(&LeaseMetrics::waiting);
  out.family("oldest_wait_seconds", "gauge",
             "The age of the oldest wait in progress, except those of standbys (long_lived, run_once).");
  out.by_group(&LeaseMetrics::oldest_wait);
  out.family("wait_duration_seconds", "histogram", "How long each acquire() took, however it ended.");
  out.by_group(&LeaseMetrics::wait_time);
  out.family("wait_attempts_total", "counter", "Tries made by acquire() calls that are over.");
  out.by_group(&LeaseMetrics::wait_attempts);
  out.family("waits_failing_seconds", "gauge",
             "The time from the first to the latest of the waits that have ended in vain since the last grant.");
  out.by_group(&LeaseMetrics::waits_failing);

  out.family("leases_held", "gauge", "Leases that are held now.");
  out.by_group(&LeaseMetrics::held);
  out.family("oldest_held_seconds", "gauge",
             "The age of the oldest lease that is held now, except those with long_lived.");
  out.by_group(&LeaseMetrics::oldest_held);
  out.family("hold_duration_seconds", "histogram", "How long each lease was held, until it was released or lost.");
  out.by_group(&LeaseMetrics::hold_time);

  out.family("renewals_total", "counter",
             "Renewals that succeeded, and those that failed and are tried again. A lost lease counts as neither.");
  out.by_group(&LeaseMetrics::renewed, "outcome", "ok");
  out.by_group(&LeaseMetrics::renew_failed, "outcome", "failed");
  out.family("renewal_slack_seconds", "histogram", "How far before the old deadline each renewal came.");
  out.by_group(&LeaseMetrics::renew_slack);

  out.family("losses_total", "counter", "Leases that were lost while held.");
  out.by_group(&LeaseMetrics::lost_by_deadline, "cause", "deadline");
  out.by_group(&LeaseMetrics::lost_gone, "cause", "gone");
  out.by_group(&LeaseMetrics::lost_taken, "cause", "taken");
  out.by_group(&LeaseMetrics::lost_by_max_hold, "cause", "max_hold");
  out.by_group(&LeaseMetrics::lost_by_no_progress, "cause", "no_progress");
  out.by_group(&LeaseMetrics::lost_by_unknown_write, "cause", "unknown_write");
  out.family("last_loss_timestamp_seconds", "gauge", "When a lease was last lost, or 0 if none was.");
  out.by_group(&LeaseMetrics::last_lost_by_deadline, "cause", "deadline");
  out.by_group(&LeaseMetrics::last_lost_gone, "cause", "gone");
  out.by_group(&LeaseMetrics::last_lost_taken, "cause", "taken");
  out.by_group(&LeaseMetrics::last_lost_by_max_hold, "cause", "max_hold");
  out.by_group(&LeaseMetrics::last_lost_by_no_progress, "cause", "no_progress");
  out.by_group(&LeaseMetrics::last_lost_by_unknown_write, "cause", "unknown_write");
  out.family("stop_requests_total", "counter",
             "Leases whose work was asked to stop at stop_before, except healthy work that max_hold ends.");
  out.by_group(&LeaseMetrics::stopped_by_deadline, "cause", "deadline");
  out.by_group(&LeaseMetrics::stopped_by_no_progress, "cause", "no_progress");
  out.family("last_stop_request_timestamp_seconds", "gauge", "When work was last asked to stop, or 0 if none was.");
  out.by_group(&LeaseMetrics::last_stopped_by_deadline, "cause", "deadline");
  out.by_group(&LeaseMetrics::last_stopped_by_no_progress, "cause", "no_progress");

  out.family("releases_total", "counter", "Releases, by their outcome.");
  out.by_group(&LeaseMetrics::released, "outcome", "ok");
  out.by_group(&LeaseMetrics::release_failed, "outcome", "failed");

  out.family("write_failures_total", "counter", "Writes under a lease that have not succeeded, by their outcome.");
  out.by_group(&LeaseMetrics::writes_refused, "outcome", "refused");
  out.by_group(&LeaseMetrics::writes_failed, "outcome", "failed");
  out.by_group(&LeaseMetrics::writes_unconfirmed, "outcome", "unconfirmed");
  out.by_group(&LeaseMetrics::writes_unknown, "outcome", "unknown");
  out.by_group(&LeaseMetrics::writes_cancelled, "outcome", "cancelled");

  out.family("unknown_outcomes_total", "counter", "Acquires, renewals, releases and writes sent and never answered.");
  out.by_group(&LeaseMetrics::unknown_outcomes);
  out.family("withdrawals_total", "counter", "Withdrawals of tokens that may have stayed on the server.");
  out.by_group(&LeaseMetrics::withdrawn, "outcome", "withdrawn");
  out.by_group(&LeaseMetrics::withdraw_failed, "outcome", "failed");

  out.family("job_runs_total", "counter", "Runs of jobs that run once per period, by their result.");
  out.by_group(&LeaseMetrics::runs_succeeded, "result", "succeeded");
  out.by_group(&LeaseMetrics::runs_failed, "result", "failed");
  out.by_group(&LeaseMetrics::runs_interrupted, "result", "interrupted");
}

void add_process_metrics(Exposition& out, const MetricsSnapshot& snapshot, std::string_view labels) {
  out.family("connects_total", "counter", "Attempts to connect to a server.");
  out.sample(with_label(labels, "outcome", "ok"), snapshot.connected);
  out.sample(with_label(labels, "outcome", "failed"), snapshot.connect_failed);
  out.family("server_connects_total", "counter", "Attempts to connect, for each of the first 32 servers.");
  for (const MetricsSnapshot::ServerConnects& each : snapshot.servers) {
    const std::string with_server = with_label(labels, "server", server_label(each.server));
    out.sample(with_label(with_server, "outcome", "ok"), each.connected);
    out.sample(with_label(with_server, "outcome", "failed"), each.failed);
  }
  out.family("server_failing_seconds", "gauge",
             "The time from the first to the latest of the attempts to connect that have failed in a row.");
  for (const MetricsSnapshot::ServerConnects& each : snapshot.servers)
    out.sample(with_label(labels, "server", server_label(each.server)), each.failing);

  out.family("polling_total", "counter", "Clients whose waiters cannot be woken by the server, and ask instead.");
  out.sample(labels, snapshot.polling);
  out.family("eviction_risks_total", "counter", "Clients that have found a server which may evict their leases.");
  out.sample(labels, snapshot.eviction_risks);

  out.family("stalls_total", "counter", "Times that this process did not run when it should have.");
  out.sample(labels, snapshot.stalls);
  out.family("stalled_seconds_total", "counter", "How long this process did not run when it should have.");
  out.sample(labels, snapshot.stalled_time);

  out.family("dropped_events_total", "counter", "Background events that are missing in these numbers.");
  out.sample(labels, snapshot.dropped_events);
}

}  // namespace

std::string Metrics::to_prometheus(std::string_view labels) const {
  const MetricsSnapshot numbers = snapshot();
  Exposition out(numbers, labels);
  add_lease_metrics(out);
  add_process_metrics(out, numbers, labels);
  return std::move(out).text();
}

}  // namespace redlease::inline v0
