// Tests the text that Metrics exports for Prometheus, partly with Prometheus's own checker, promtool. It also tests the
// alerts, and checks that the dashboard, the alerts and the documentation name only metrics that exist.
#include <gtest/gtest.h>

#include <clocale>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <locale>
#include <regex>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "framework/test_kit.hpp"
#include "redlease/metrics.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;
using Kind = Event::Kind;

// Runs `promtool check` on the text, and returns 0 if it finds nothing wrong. The result is not 0 if promtool is
// missing.
int promtool(const std::string& check, const std::string& text) {
  const TempDir dir;
  const std::string file = dir.path() + "/input";
  std::ofstream(file) << text;
  return std::system(("promtool check " + check + " " + file + " >&2").c_str());
}

std::string document(const std::string& name) {
  std::ifstream file(REDLEASE_SOURCE_DIR "/docs/" + name);
  if (!file) throw std::runtime_error("no docs/" + name);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::vector<std::string> all_of(const std::string& text, const std::string& pattern) {
  const std::regex regex(pattern);
  std::vector<std::string> found;
  for (std::sregex_iterator match(text.begin(), text.end(), regex), end; match != end; ++match) {
    found.push_back((*match)[1]);
  }
  return found;
}

std::string replaced(const std::string& text, const std::string& pattern, const std::string& by) {
  return std::regex_replace(text, std::regex(pattern), by);
}

// Returns the Prometheus text of a Metrics object that has seen a variety of events.
std::string some_text(std::string_view labels = {}) {
  Metrics metrics;
  metrics.on_event({.kind = Kind::acquired, .elapsed = 1234567ns});
  metrics.on_event({.kind = Kind::busy, .elapsed = 3h});
  metrics.on_event({.kind = Kind::wait_started});
  metrics.on_event({.kind = Kind::wait_ended, .elapsed = 12345s, .attempts = 1234567});
  metrics.on_event({.kind = Kind::lost, .held = 1s, .loss = LossCause::taken});
  metrics.on_event({.kind = Kind::renewed, .slack = 20s});
  metrics.on_event({.kind = Kind::connected, .server = "redis://a:6379/0"});
  metrics.on_event({.kind = Kind::connected, .server = "unix:///run/\"\\\n\xff/b?db=0"});
  metrics.on_event({.kind = Kind::polling});
  metrics.on_event({.kind = Kind::stalled, .elapsed = 1500ms});
  metrics.on_event({.kind = Kind::dropped, .count = 70'000});
  // The time of the loss is replaced, so that two calls give the same text.
  std::string text = metrics.to_prometheus(labels);
  const std::string time = " " + std::to_string(metrics.snapshot().last_lost_taken.time_since_epoch().count()) + "\n";
  return text.replace(text.find(time), time.size(), " 1800000000\n");
}

TEST(Promtool, PromtoolAcceptsMetricsText) {
  EXPECT_EQ(promtool("metrics <", some_text(R"(task="report",of="a")")), 0);
  EXPECT_EQ(promtool("metrics <", some_text()), 0);
  EXPECT_EQ(promtool("metrics <", Metrics().to_prometheus()), 0);
  EXPECT_NE(promtool("metrics <", some_text() + "redlease_acquires_total 5\n# TYPE redlease_acquires_total gauge\n"), 0)
      << "this promtool sees nothing";
}

TEST(MetricsText, MetricsTextMatchesSnapshot) {
  const std::string text = some_text();
  for (const char* line : {
           "# TYPE redlease_acquires_total counter\n",
           "redlease_acquires_total{outcome=\"acquired\"} 1\n",
           "redlease_acquires_total{outcome=\"unknown\"} 0\n",
           "# TYPE redlease_acquire_duration_seconds histogram\n",
           "redlease_acquire_duration_seconds_bucket{le=\"0.0001\"} 0\n",
           "redlease_acquire_duration_seconds_bucket{le=\"0.001\"} 0\n",
           "redlease_acquire_duration_seconds_bucket{le=\"0.0025\"} 1\n",
           "redlease_acquire_duration_seconds_bucket{le=\"60\"} 1\n",
           "redlease_acquire_duration_seconds_bucket{le=\"+Inf\"} 2\n",
           "redlease_acquire_duration_seconds_sum 10800.001234567\n",
           "redlease_acquire_duration_seconds_count 2\n",
           "redlease_wait_attempts_total 1234567\n",
           "redlease_losses_total{cause=\"taken\"} 1\n",
           "redlease_server_connects_total{server=\"redis://a:6379/0\",outcome=\"ok\"} 1\n",
           "redlease_server_connects_total{server=\"redis://a:6379/0\",outcome=\"failed\"} 0\n",
           "redlease_server_connects_total{server=\"unix:///run/%22%5C%0A%FF/b?db=0\",outcome=\"ok\"} 1\n",
           "redlease_last_loss_timestamp_seconds{cause=\"taken\"} 1800000000\n",
           "redlease_last_loss_timestamp_seconds{cause=\"gone\"} 0\n",
           "redlease_polling_total 1\n",
           "redlease_stalled_seconds_total 1.5\n",
           "redlease_dropped_events_total 70000\n",
           "# TYPE redlease_leases_held gauge\n",
           "redlease_leases_held 0\n",
       }) {
    EXPECT_NE(text.find(line), text.npos) << line << text;
  }
}

// The alerts distinguish the kinds of loss by the label `cause`.
TEST(MetricsText, EachLossShowsOnlyInTheSeriesOfItsCause) {
  using enum LossCause;
  for (const LossCause cause : {deadline, gone, taken, max_hold, no_progress, unknown_write}) {
    Metrics metrics;
    metrics.on_event({.kind = Kind::lost, .held = 1s, .loss = cause});
    const std::string text = metrics.to_prometheus();
    const std::vector<std::string> expected{std::string(to_string(cause))};
    EXPECT_EQ(all_of(text, R"re(redlease_losses_total\{cause="(\w+)"\} [1-9])re"), expected);
    EXPECT_EQ(all_of(text, R"re(redlease_last_loss_timestamp_seconds\{cause="(\w+)"\} [1-9])re"), expected);
  }
}

TEST(MetricsText, EachStopRequestShowsOnlyInTheSeriesOfItsCause) {
  for (const LossCause cause : {LossCause::deadline, LossCause::no_progress}) {
    Metrics metrics;
    metrics.on_event({.kind = Kind::acquired});
    metrics.on_event({.kind = Kind::stop_requested, .held = 1s, .stop_cause = cause});
    const std::string text = metrics.to_prometheus();
    const std::vector<std::string> expected{std::string(to_string(cause))};
    EXPECT_EQ(all_of(text, R"re(redlease_stop_requests_total\{cause="(\w+)"\} 1\n)re"), expected);
    EXPECT_EQ(all_of(text, R"re(redlease_last_stop_request_timestamp_seconds\{cause="(\w+)"\} [1-9])re"), expected);
    EXPECT_EQ(metrics.snapshot().held, 1U) << "the lease is not lost yet";
  }
}

TEST(MetricsText, EachWriteShowsOnlyInTheSeriesOfItsGroupAndOutcome) {
  struct Case {
    Kind kind;
    Errc code;
    std::string outcome;
  };
  for (const Case& each : std::vector<Case>{
           {Kind::write_refused, Errc::lost, "refused"},
           {Kind::write_failed, Errc::command_failed, "failed"},
           {Kind::write_unconfirmed, Errc::unconfirmed, "unconfirmed"},
           {Kind::write_unknown, Errc::unknown_outcome, "unknown"},
           {Kind::write_refused, Errc::cancelled, "cancelled"},
           {Kind::write_unknown, Errc::cancelled, "cancelled"},
       }) {
    Metrics metrics([](std::string_view name) { return name; });
    const Error error{each.code, "no"};
    metrics.on_event({.kind = Kind::acquired, .key = "cart"});
    metrics.on_event({.kind = each.kind, .key = "cart", .error = &error});
    EXPECT_EQ(all_of(metrics.to_prometheus(), R"re(redlease_write_failures_total(\S+ [1-9]\d*))re"),
              std::vector{R"({group="cart",outcome=")" + each.outcome + R"("} 1)"});
    EXPECT_EQ(metrics.snapshot().unknown_outcomes, each.outcome == "unknown" ? 1U : 0U) << each.outcome;
    EXPECT_EQ(metrics.snapshot().held, 1U) << "only the event `lost` ends the hold";
  }
}

// Prometheus's node exporter drops a sample if two of its text files have it with the same name and labels. So the
// labels that a job passes to to_prometheus() must appear on every sample.
TEST(MetricsText, LabelledJobsShareNoSeries) {
  const std::string text = some_text(R"(task="report",of="a")");
  const auto samples = all_of(text, "\n(redlease_[^\n]+)"), plain = all_of(some_text(), "\n(redlease_[^\n]+)");
  ASSERT_EQ(samples.size(), plain.size());
  for (std::size_t i = 0; i < samples.size(); ++i) {
    EXPECT_NE(samples[i].find("{task=\"report\",of=\"a\""), std::string::npos) << samples[i];
    EXPECT_EQ(replaced(replaced(samples[i], "task=\"report\",of=\"a\",?", ""), "\\{\\}", ""), plain[i]);
  }
}

TEST(MetricsText, MetricsTextIsLocaleIndependent) {
  struct Commas : std::numpunct<char> {
    char do_decimal_point() const override { return ','; }
    char do_thousands_sep() const override { return '.'; }
    std::string do_grouping() const override { return "\3"; }
  };
  const std::string plain = some_text();
  const std::locale before = std::locale::global(std::locale(std::locale(), new Commas));
  // German uses a decimal comma. These calls have no effect if no German locale is installed.
  for (const char* german : {"de_DE.UTF-8", "de_DE"}) std::setlocale(LC_ALL, german);
  EXPECT_EQ(some_text(), plain);
  std::setlocale(LC_ALL, "C");
  std::locale::global(before);
}

// Returns all metric names in the text, such as "redlease_losses_total" and "redlease_wait_duration_seconds_bucket".
std::set<std::string> names_in(const std::string& text) {
  const auto names = all_of(text, "(redlease_[a-z_]+)");
  return {names.begin(), names.end()};
}

TEST(MetricsText, MetricNamesMatchDocumentation) {
  // The alerts on cron jobs use metrics that a script in the cookbook writes, so those count as existing too.
  const std::set<std::string> there =
      names_in(replaced(some_text() + document("cookbook/cron-job.md"), "# [^\n]*\n", ""));
  for (const char* name : {"grafana-dashboard.json", "alerts.yml"}) {
    const std::set<std::string> asked = names_in(document(name));
    EXPECT_GE(asked.size(), 4U) << name;
    for (const auto& metric : asked) EXPECT_TRUE(there.contains(metric)) << metric << " of " << name;
  }
  const auto families = all_of(some_text(), "# TYPE ([a-z_]+)");
  const std::string table = document("metrics.md");
  EXPECT_EQ(all_of(table, "\n\\| `(redlease_[a-z_]+)[{`]"), families);
  const std::string dashboard = document("grafana-dashboard.json");
  for (const auto& family : families) EXPECT_NE(dashboard.find(family), dashboard.npos) << family;
}

TEST(Promtool, AlertsFireForTheSeriesOfAnOutage) {
  EXPECT_EQ(std::system("promtool test rules " REDLEASE_SOURCE_DIR "/tests/integration/observers/alerts_test.yml >&2"),
            0);
}

TEST(Promtool, AlertsFireAtEachRateOfCalling) {
  EXPECT_EQ(std::system("python3 -B " REDLEASE_SOURCE_DIR "/tests/integration/observers/alerts_table.py >&2"), 0);
}

TEST(Promtool, PromtoolAcceptsAlertAndDashboardQueries) {
  EXPECT_EQ(promtool("rules", document("alerts.yml")), 0);
  // promtool checks only rules, so we turn each query of the dashboard into a recording rule, and replace Grafana's
  // variables with a fixed interval.
  std::string rules = "groups:\n- name: dashboard\n  rules:\n";
  const auto queries = all_of(document("grafana-dashboard.json"), R"re("expr": "((\\.|[^"\\])+)")re");
  EXPECT_GE(queries.size(), 15U);
  for (const auto& query : queries) {
    rules += "  - record: a\n    labels: {n: \"" + std::to_string(rules.size()) + "\"}\n    expr: '" +
             replaced(replaced(query, R"(\\")", "\""), "\\$__(rate_interval|range)", "5m") + "'\n";
  }
  EXPECT_EQ(promtool("rules", rules), 0) << rules;
  EXPECT_NE(promtool("rules", "groups: [{name: a, rules: [{record: a, expr: 'rat(b[5m])'}]}]"), 0)
      << "this promtool sees nothing";
}

}  // namespace
}  // namespace redlease
