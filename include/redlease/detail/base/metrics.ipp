#include "redlease/metrics.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>

#include "redlease/detail/base/server_counts.hpp"
#include "redlease/detail/os/fork.hpp"

namespace redlease::inline v0 {
namespace detail {

using std::chrono::nanoseconds;
using namespace std::chrono_literals;

// From a call on the same machine to a job of several hours.
constexpr std::array<nanoseconds, 21> bounds{100us, 250us, 500us,  1ms, 2500us, 5ms, 10ms, 25ms, 50ms,  100ms, 250ms,
                                             500ms, 1s,    2500ms, 5s,  10s,    30s, 60s,  5min, 30min, 2h};
static_assert(std::is_sorted(bounds.begin(), bounds.end()));

class Counter {
 public:
  void add(std::uint64_t n = 1) noexcept { n_.fetch_add(n, std::memory_order_relaxed); }
  std::uint64_t read() const noexcept { return n_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> n_{0};
};

// A single number that goes up and down, so that no reader can see an end before its beginning.
class Gauge {
 public:
  void up() noexcept { n_.fetch_add(1, std::memory_order_relaxed); }
  // Never goes below zero: an end without a beginning must not cancel a later beginning.
  void down() noexcept {
    auto n = n_.load(std::memory_order_relaxed);
    while (n > 0 && !n_.compare_exchange_weak(n, n - 1, std::memory_order_relaxed)) {
    }
  }
  std::uint64_t read() const noexcept { return n_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> n_{0};
};

class Histogram {
 public:
  void add(nanoseconds d) noexcept {
    d = std::max(d, nanoseconds(0));
    const auto bin = static_cast<std::size_t>(std::lower_bound(bounds.begin(), bounds.end(), d) - bounds.begin());
    // Written in this order and read in the opposite one, so the sum may be ahead of the bins but never behind.
    sum_.fetch_add(d.count(), std::memory_order_relaxed);
    bins_[bin].fetch_add(1, std::memory_order_release);
  }

  MetricsSnapshot::Histogram read() const {
    MetricsSnapshot::Histogram all;
    all.buckets.reserve(bounds.size());
    for (std::size_t i = 0; i < bounds.size(); ++i) {
      all.count += bins_[i].load(std::memory_order_acquire);
      all.buckets.push_back({bounds[i], all.count});
    }
    all.count += bins_.back().load(std::memory_order_acquire);
    all.sum = nanoseconds(sum_.load(std::memory_order_relaxed));
    return all;
  }

 private:
  std::array<std::atomic<std::uint64_t>, bounds.size() + 1> bins_{};  // not cumulative; last: above all bounds
  std::atomic<nanoseconds::rep> sum_{0};
};

struct Tally {
  Counter acquired, busy, unknown, unavailable;
  Histogram acquire_time;
  Gauge waiting;
  Histogram wait_time;
  Counter wait_attempts;
  Gauge held;
  Histogram hold_time;
  Counter renewed, renew_failed;
  Histogram renew_slack;
  std::array<Counter, 4> lost;  // by LossCause
  Counter released, release_failed;
  Counter unknown_outcomes;
  Counter withdrawn, withdraw_failed;
  Counter connected, connect_failed;
  ServerCounts servers;
  Counter polling;
  Counter stalls;
  Counter stalled_time;  // ns
  Counter dropped_events;
  Counter runs_succeeded, runs_failed, runs_interrupted;

  void tried(Counter& outcome, const Event& event) noexcept {
    outcome.add();
    acquire_time.add(event.elapsed);
  }
  void lose(LossCause why) noexcept {
    const auto cause = static_cast<std::size_t>(why);
    if (cause < lost.size()) lost[cause].add();
  }
  void ended(const Event& event) noexcept {
    held.down();
    hold_time.add(event.held);
  }
  void on_release(Counter& outcome, const Event& event) noexcept {
    outcome.add();
    if (event.loss == LossCause::deadline || event.loss == LossCause::max_hold)
      return;  // the event `lost` has counted it
    // An adopted lease that was never renewed was not counted as held. But if a test's clock stands still, all
    // durations are 0.
    if (event.held == 0ns && event.elapsed != 0ns) return;
    if (event.loss) lose(*event.loss);  // nobody noticed the loss before the release
    ended(event);
  }
  void doubted(const Event& event) noexcept {
    if (event.error != nullptr && event.error->code == Errc::unknown_outcome) unknown_outcomes.add();
  }
};

}  // namespace detail
using namespace detail;

struct Metrics::State {
  PerProcess<Tally> tally{[] { return new Tally; }};
};

Metrics::Metrics() : state_(std::make_unique<State>()) {
  (void)state_->tally.get();  // so that no event allocates
}

Metrics::~Metrics() = default;

void Metrics::on_event(const Event& event) noexcept {
  using enum Event::Kind;
  Tally& tally = state_->tally.get();
  switch (event.kind) {
    case acquired: tally.held.up(); return tally.tried(tally.acquired, event);
    case busy: return tally.tried(tally.busy, event);
    case unknown: tally.unknown_outcomes.add(); return tally.tried(tally.unknown, event);
    case unavailable: return tally.tried(tally.unavailable, event);
    case wait_started: return tally.waiting.up();
    case wait_ended:
      tally.waiting.down();
      tally.wait_time.add(event.elapsed);
      return tally.wait_attempts.add(event.attempts);
    case renewed:
      tally.renewed.add();
      if (event.slack == 0ns) return tally.held.up();  // an adopted lease is held from its first renewal on
      return tally.renew_slack.add(event.slack);
    case renew_failed: tally.renew_failed.add(); return tally.doubted(event);
    case lost: tally.lose(event.loss.value_or(LossCause::deadline)); return tally.ended(event);
    case released: return tally.on_release(tally.released, event);
    case release_failed: tally.on_release(tally.release_failed, event); return tally.doubted(event);
    case abandoned: return tally.ended(event);
    case withdrawn: return tally.withdrawn.add();
    case withdraw_failed: return tally.withdraw_failed.add();
    case connected: tally.connected.add(); return tally.servers.add(event.server, true);
    case connect_failed: tally.connect_failed.add(); return tally.servers.add(event.server, false);
    case polling: return tally.polling.add();
    case eviction_risk:              // a setting of the server, which its own exporter shows
    case tls_reload_failed: return;  // its reason matters, and only a log can show that
    case stalled:
      tally.stalls.add();
      return tally.stalled_time.add(static_cast<std::uint64_t>(std::max(event.elapsed, nanoseconds(0)).count()));
    case dropped: return tally.dropped_events.add(event.count);
    case run_succeeded: return tally.runs_succeeded.add();
    case run_failed: return tally.runs_failed.add();
    case run_interrupted: return tally.runs_interrupted.add();
  }
}

MetricsSnapshot Metrics::snapshot() const {
  const Tally& t = state_->tally.get();
  const auto lost = [&](LossCause cause) { return t.lost[static_cast<std::size_t>(cause)].read(); };
  MetricsSnapshot s;
  s.acquired = t.acquired.read();
  s.busy = t.busy.read();
  s.unknown = t.unknown.read();
  s.unavailable = t.unavailable.read();
  s.acquire_time = t.acquire_time.read();
  s.waiting = t.waiting.read();
  s.wait_time = t.wait_time.read();
  s.wait_attempts = t.wait_attempts.read();
  s.held = t.held.read();
  s.hold_time = t.hold_time.read();
  s.renewed = t.renewed.read();
  s.renew_failed = t.renew_failed.read();
  s.renew_slack = t.renew_slack.read();
  s.lost_by_deadline = lost(LossCause::deadline);
  s.lost_gone = lost(LossCause::gone);
  s.lost_taken = lost(LossCause::taken);
  s.lost_by_max_hold = lost(LossCause::max_hold);
  s.released = t.released.read();
  s.release_failed = t.release_failed.read();
  s.unknown_outcomes = t.unknown_outcomes.read();
  s.withdrawn = t.withdrawn.read();
  s.withdraw_failed = t.withdraw_failed.read();
  s.connected = t.connected.read();
  s.connect_failed = t.connect_failed.read();
  s.servers = t.servers.read();
  s.polling = t.polling.read();
  s.stalls = t.stalls.read();
  s.stalled_time = nanoseconds(t.stalled_time.read());
  s.dropped_events = t.dropped_events.read();
  s.runs_succeeded = t.runs_succeeded.read();
  s.runs_failed = t.runs_failed.read();
  s.runs_interrupted = t.runs_interrupted.read();
  return s;
}

}  // namespace redlease::inline v0
