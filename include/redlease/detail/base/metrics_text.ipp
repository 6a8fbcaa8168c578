#include <array>
#include <charconv>
#include <cstdint>
#include <initializer_list>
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

class Exposition {
 public:
  // With `labels` (a="1",b="2") in every sample.
  explicit Exposition(std::string_view labels) {
    if (labels.empty()) return;
    first_.append(labels).append(",");
    alone_.append("{").append(labels).append("}");
  }

  template <class Value>
  void single(std::string_view name, std::string_view type, std::string_view help, Value value) {
    family(name, type, help);
    sample(value, "{}{}", name, alone_);
  }

  using Labelled = std::pair<std::string_view, std::uint64_t>;
  void counters(std::string_view name, std::string_view help, std::string_view label,
                std::initializer_list<Labelled> all) {
    family(name, "counter", help);
    for (const auto& [value, n] : all) sample(n, R"({}{{{}{}="{}"}})", name, first_, label, value);
  }

  void connects(std::string_view name, std::string_view help,
                const std::vector<MetricsSnapshot::ServerConnects>& servers) {
    family(name, "counter", help);
    for (const MetricsSnapshot::ServerConnects& each : servers) {
      // One byte that Prometheus refuses would cost the whole text. URLs write such bytes as %XX.
      const std::string server = Url::encoded(each.server, "!#$%&'()*+,-./:;<=>?@[]^_`{|}~");
      sample(each.connected, R"({}{{{}server="{}",outcome="ok"}})", name, first_, server);
      sample(each.failed, R"({}{{{}server="{}",outcome="failed"}})", name, first_, server);
    }
  }

  void histogram(std::string_view name, std::string_view help, const MetricsSnapshot::Histogram& all) {
    family(name, "histogram", help);
    for (const auto& bucket : all.buckets)
      sample(bucket.count, R"({}_bucket{{{}le="{}"}})", name, first_, number(bucket.le));
    sample(all.count, R"({}_bucket{{{}le="+Inf"}})", name, first_);
    sample(all.sum, "{}_sum{}", name, alone_);
    sample(all.count, "{}_count{}", name, alone_);
  }

  std::string text() && { return std::move(text_); }

 private:
  void family(std::string_view name, std::string_view type, std::string_view help) {
    text_ += fmt::format("# HELP redlease_{0} {1}\n# TYPE redlease_{0} {2}\n", name, help, type);
  }
  template <class Value, class... Args>
  void sample(Value value, fmt::format_string<Args...> series, Args&&... args) {
    text_ += fmt::format("redlease_{} {}\n", fmt::format(series, std::forward<Args>(args)...), number(value));
  }

  static std::uint64_t number(std::uint64_t n) { return n; }
  // Seconds in the shortest fixed notation, which fmt does not offer.
  static std::string number(std::chrono::nanoseconds d) {
    std::array<char, 40> digits{};
    const double seconds = std::chrono::duration<double>(d).count();
    return {digits.begin(), std::to_chars(digits.begin(), digits.end(), seconds, std::chars_format::fixed).ptr};
  }

  std::string first_, alone_;  // the labels, before others and without any
  std::string text_;
};

}  // namespace

std::string Metrics::to_prometheus(std::string_view labels) const {
  const MetricsSnapshot s = snapshot();
  Exposition out(labels);
  out.counters("acquires_total", "Tries to acquire a lease; one that waits makes several.", "outcome",
               {{"acquired", s.acquired}, {"busy", s.busy}, {"unknown", s.unknown}, {"unavailable", s.unavailable}});
  out.histogram("acquire_duration_seconds", "How long each try to acquire took, whatever its outcome.", s.acquire_time);

  out.single("waits_in_progress", "gauge", "Acquires that are waiting for a lease now.", s.waiting);
  out.histogram("wait_duration_seconds", "How long each acquire() took, however it ended.", s.wait_time);
  out.single("wait_attempts_total", "counter", "Tries made by acquire() calls that are over.", s.wait_attempts);

  out.single("leases_held", "gauge", "Leases that are held now.", s.held);
  out.histogram("hold_duration_seconds", "How long each lease was held, until it was released or lost.", s.hold_time);

  out.counters("renewals_total",
               "Renewals that succeeded, and those that failed and are tried again. A lost lease counts as neither.",
               "outcome", {{"ok", s.renewed}, {"failed", s.renew_failed}});
  out.histogram("renewal_slack_seconds", "How far before the old deadline each renewal came.", s.renew_slack);

  out.counters("losses_total", "Leases that were lost while held.", "cause",
               {{"deadline", s.lost_by_deadline},
                {"gone", s.lost_gone},
                {"taken", s.lost_taken},
                {"max_hold", s.lost_by_max_hold}});

  out.counters("releases_total", "Releases, by their outcome.", "outcome",
               {{"ok", s.released}, {"failed", s.release_failed}});

  out.single("unknown_outcomes_total", "counter", "Acquires, renewals and releases sent and never answered.",
             s.unknown_outcomes);
  out.counters("withdrawals_total", "Withdrawals of tokens that may have stayed on the server.", "outcome",
               {{"withdrawn", s.withdrawn}, {"failed", s.withdraw_failed}});

  out.counters("connects_total", "Attempts to connect to a server.", "outcome",
               {{"ok", s.connected}, {"failed", s.connect_failed}});
  out.connects("server_connects_total", "The same by server, for the first 32 servers.", s.servers);

  out.single("polling_total", "counter", "Clients whose waiters cannot be woken by the server, and ask instead.",
             s.polling);

  out.single("stalls_total", "counter", "Times that this process did not run when it should have.", s.stalls);
  out.single("stalled_seconds_total", "counter", "How long this process did not run when it should have.",
             s.stalled_time);

  out.single("dropped_events_total", "counter", "Background events that are missing in these numbers.",
             s.dropped_events);

  out.counters("job_runs_total", "Runs of jobs that run once per period, by their result.", "result",
               {{"succeeded", s.runs_succeeded}, {"failed", s.runs_failed}, {"interrupted", s.runs_interrupted}});
  return std::move(out).text();
}

}  // namespace redlease::inline v0
