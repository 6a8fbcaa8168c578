#include "redlease/metrics.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <map>

#include "redlease/detail/base/failure_streak.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/server_counts.hpp"
#include "redlease/detail/base/start_times.hpp"
#include "redlease/detail/os/fork.hpp"

namespace redlease::inline v0 {
namespace detail {

using std::chrono::nanoseconds;
using namespace std::chrono_literals;

// The upper bounds of the histogram buckets. They range from a call on the same machine to a job of several hours.
constexpr std::array<nanoseconds, 21> bounds{100us, 250us, 500us,  1ms, 2500us, 5ms, 10ms, 25ms, 50ms,  100ms, 250ms,
                                             500ms, 1s,    2500ms, 5s,  10s,    30s, 60s,  5min, 30min, 2h};
static_assert(std::ranges::is_sorted(bounds));

class Counter {
 public:
  void add(std::uint64_t n = 1) noexcept { n_.fetch_add(n, std::memory_order_relaxed); }
  std::uint64_t read() const noexcept { return n_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> n_{0};
};

// Counts things that are in progress, such as held leases. It is one number rather than two counters of starts and
// ends, because a reader of two counters could see an end without its start.
class Gauge {
 public:
  void up() noexcept { n_.fetch_add(1, std::memory_order_relaxed); }
  // The gauge never goes below zero. Otherwise an end whose start was not counted would hide a later start.
  void down() noexcept {
    auto n = n_.load(std::memory_order_relaxed);
    while (n > 0) {
      if (n_.compare_exchange_weak(n, n - 1, std::memory_order_relaxed)) return;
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
    const auto bin = static_cast<std::size_t>(std::ranges::lower_bound(bounds, d) - bounds.begin());
    // The sum is written before the bin and read after it, so a snapshot's sum includes every duration that its bins
    // count.
    sum_.fetch_add(static_cast<std::uint64_t>(d.count()), std::memory_order_relaxed);
    bins_[bin].fetch_add(1, std::memory_order_release);
  }

  LeaseMetrics::Histogram read() const {
    LeaseMetrics::Histogram all;
    all.buckets.reserve(bounds.size());
    for (std::size_t i = 0; i < bounds.size(); ++i) {
      all.count += bins_[i].load(std::memory_order_acquire);
      all.buckets.push_back({bounds[i], all.count});
    }
    all.count += bins_.back().load(std::memory_order_acquire);
    // A count of nanoseconds overflows at 292 years, which the durations of 100,000 leases add up to within a day. The
    // sum then starts again from zero instead of becoming negative, and Prometheus handles that like any counter reset.
    constexpr std::uint64_t sum_range = std::uint64_t{1} << 63U;
    all.sum = nanoseconds(static_cast<nanoseconds::rep>(sum_.load(std::memory_order_relaxed) % sum_range));
    return all;
  }

 private:
  // Each duration is counted in exactly one bin. The last bin is for durations above all bounds.
  std::array<std::atomic<std::uint64_t>, bounds.size() + 1> bins_{};
  std::atomic<std::uint64_t> sum_{0};  // in nanoseconds
};

inline bool was_stopped(const Event& event) noexcept {
  return event.error != nullptr && event.error->code == Errc::cancelled;
}

// Counts calls to acquire by their final outcome.
class CallTally {
 public:
  // The event must have an outcome.
  void add(const Event& event) noexcept { counter_for(event).add(); }

  LeaseMetrics::Calls read() const noexcept {
    return {.acquired = acquired_.read(),
            .busy = busy_.read(),
            .wait_timed_out = wait_timed_out_.read(),
            .unknown = unknown_.read(),
            .unavailable = unavailable_.read(),
            .cancelled = cancelled_.read()};
  }

 private:
  Counter& counter_for(const Event& event) noexcept {
    if (event.outcome == AcquireOutcome::acquired) return acquired_;
    if (was_stopped(event)) return cancelled_;
    if (event.outcome == AcquireOutcome::unknown) return unknown_;
    if (event.outcome == AcquireOutcome::busy) {
      const bool has_waited_in_vain = event.kind == Event::Kind::wait_ended && !event.standby;
      return has_waited_in_vain ? wait_timed_out_ : busy_;
    }
    return unavailable_;
  }

  Counter acquired_, busy_, wait_timed_out_, unknown_, unavailable_, cancelled_;
};

// Counts a rare event, and remembers when it last happened. The alerts need that time, because Prometheus sees no
// increase of a counter that is already 1 at its first scrape.
class TimedCounter {
 public:
  void add() noexcept {
    count_.add();
    last_ = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  }
  std::uint64_t read() const noexcept { return count_.read(); }
  std::chrono::sys_seconds last() const noexcept { return last_.load(); }

 private:
  Counter count_;
  std::atomic<std::chrono::sys_seconds> last_{};
};

// Keeps track of the two ways in which calls get nowhere: their attempts fail, or their waits end without the lease.
class CallStreaks {
 public:
  void add(const Event& event) noexcept {
    using enum Event::Kind;
    switch (event.kind) {
      case acquired:
        attempts_.end();
        waits_.end();
        break;
      case busy:
      case run_skipped: attempts_.end(); break;
      case unknown:
      case unavailable: attempts_.add_failure(); break;
      case wait_ended:
        if (has_waited_in_vain(event)) waits_.add_failure();
        break;
      default: break;
    }
    if (event.outcome && attempts_.is_running()) attempts_.add_call();
  }

  // A wait without a limit never ends, so its attempts must show while it lasts. But a single call that has given up
  // is no lasting failure, however often it has tried.
  std::chrono::seconds acquires_failing() const noexcept {
    if (attempts_.is_one_finished_call()) return 0s;
    return attempts_.length();
  }

  std::chrono::seconds waits_failing() const noexcept { return waits_.length(); }

 private:
  // A wait that its caller has stopped counts too, because many programs limit their waits with a stop token. But if
  // its attempts were failing, it was not the holder that it waited for.
  bool has_waited_in_vain(const Event& event) const noexcept {
    if (event.standby) return false;
    if (was_stopped(event)) return event.attempts > 0 && !attempts_.is_running();
    return event.outcome == AcquireOutcome::busy;
  }

  FailureStreak attempts_, waits_;
};

// Counts the events of all leases, or those of one group of leases that the program has defined.
class LeaseTally {
 public:
  void add(const Event& event) noexcept {
    using enum Event::Kind;
    if (event.outcome) calls_.add(event);
    streaks_.add(event);
    switch (event.kind) {
      case acquired:
        begin_hold(event);
        add_attempt(acquired_, event);
        break;
      case busy: add_attempt(busy_, event); break;
      case unknown:
        if (!was_stopped(event)) unknown_outcomes_.add();
        add_attempt(unknown_, event);
        break;
      case unavailable: add_attempt(unavailable_, event); break;
      case wait_started: begin_wait(event); break;
      case wait_ended: end_wait(event); break;
      case renewed: add_renewal(event); break;
      case renew_failed:
        renew_failed_.add();
        add_if_unknown(event);
        break;
      case lost:
        add_loss(event.loss.value_or(LossCause::deadline));
        end_hold(event);
        break;
      case stop_requested: add_stop_request(event); break;
      case released: add_release(released_, event); break;
      case release_failed:
        add_release(release_failed_, event);
        add_if_unknown(event);
        break;
      case abandoned: end_hold(event); break;
      case withdrawn: withdrawn_.add(); break;
      case withdraw_failed: withdraw_failed_.add(); break;
      case run_succeeded: runs_succeeded_.add(); break;
      case run_failed: runs_failed_.add(); break;
      case run_interrupted: runs_interrupted_.add(); break;
      case write_refused: add_write(writes_refused_, event); break;
      case write_failed: add_write(writes_failed_, event); break;
      case write_unconfirmed: add_write(writes_unconfirmed_, event); break;
      case write_unknown:
        if (!was_stopped(event)) unknown_outcomes_.add();
        add_write(writes_unknown_, event);
        break;
      default: break;  // run_skipped has no counter, and Metrics::on_event counts the events that belong to no lease
    }
  }

  LeaseMetrics read() const {
    const auto lost = [&](LossCause cause) { return lost_[static_cast<std::size_t>(cause)].read(); };
    const auto last_lost = [&](LossCause cause) { return lost_[static_cast<std::size_t>(cause)].last(); };
    return {
        .acquired = acquired_.read(),
        .busy = busy_.read(),
        .unknown = unknown_.read(),
        .unavailable = unavailable_.read(),
        .acquire_time = acquire_time_.read(),
        .waiting = waiting_.read(),
        .wait_time = wait_time_.read(),
        .wait_attempts = wait_attempts_.read(),
        .held = held_.read(),
        .hold_time = hold_time_.read(),
        .renewed = renewed_.read(),
        .renew_failed = renew_failed_.read(),
        .renew_slack = renew_slack_.read(),
        .lost_by_deadline = lost(LossCause::deadline),
        .lost_gone = lost(LossCause::gone),
        .lost_taken = lost(LossCause::taken),
        .lost_by_max_hold = lost(LossCause::max_hold),
        .lost_by_no_progress = lost(LossCause::no_progress),
        .last_lost_by_deadline = last_lost(LossCause::deadline),
        .last_lost_gone = last_lost(LossCause::gone),
        .last_lost_taken = last_lost(LossCause::taken),
        .last_lost_by_max_hold = last_lost(LossCause::max_hold),
        .last_lost_by_no_progress = last_lost(LossCause::no_progress),
        .released = released_.read(),
        .release_failed = release_failed_.read(),
        .unknown_outcomes = unknown_outcomes_.read(),
        .withdrawn = withdrawn_.read(),
        .withdraw_failed = withdraw_failed_.read(),
        .runs_succeeded = runs_succeeded_.read(),
        .runs_failed = runs_failed_.read(),
        .runs_interrupted = runs_interrupted_.read(),
        .calls = calls_.read(),
        .oldest_held = hold_starts_.oldest_age(),
        .oldest_wait = wait_starts_.oldest_age(),
        .acquires_failing = streaks_.acquires_failing(),
        .waits_failing = streaks_.waits_failing(),
        .stopped_by_deadline = stopped_by_deadline_.read(),
        .stopped_by_no_progress = stopped_by_no_progress_.read(),
        .last_stopped_by_deadline = stopped_by_deadline_.last(),
        .last_stopped_by_no_progress = stopped_by_no_progress_.last(),
        .writes_refused = writes_refused_.read(),
        .writes_failed = writes_failed_.read(),
        .writes_unconfirmed = writes_unconfirmed_.read(),
        .writes_unknown = writes_unknown_.read(),
        .writes_cancelled = writes_cancelled_.read(),
        .lost_by_unknown_write = lost(LossCause::unknown_write),
        .last_lost_by_unknown_write = last_lost(LossCause::unknown_write),
    };
  }

 private:
  void add_attempt(Counter& outcome, const Event& event) noexcept {
    outcome.add();
    acquire_time_.add(event.elapsed);
  }

  void begin_wait(const Event& event) noexcept {
    waiting_.up();
    if (event.since && !event.standby) wait_starts_.add(*event.since);
  }

  void end_wait(const Event& event) noexcept {
    waiting_.down();
    if (event.since && !event.standby) wait_starts_.remove(*event.since);
    wait_time_.add(event.elapsed);
    wait_attempts_.add(event.attempts);
  }

  void add_renewal(const Event& event) noexcept {
    renewed_.add();
    if (event.slack == 0ns) {
      // `slack` is the time that was left until the lease's deadline. It is 0 only in the first renewal of a lease from
      // Client::adopt, and such a lease counts as held from that renewal on.
      begin_hold(event);
    } else {
      renew_slack_.add(event.slack);
    }
  }

  void add_loss(LossCause why) noexcept {
    const auto cause = static_cast<std::size_t>(why);
    if (cause < lost_.size()) lost_[cause].add();
  }

  void add_stop_request(const Event& event) noexcept {
    TimedCounter& stops = event.stop_cause == LossCause::no_progress ? stopped_by_no_progress_ : stopped_by_deadline_;
    stops.add();
  }

  void begin_hold(const Event& event) noexcept {
    held_.up();
    if (event.since && !event.long_lived) hold_starts_.add(*event.since);
  }

  void end_hold(const Event& event) noexcept {
    held_.down();
    if (event.since && !event.long_lived) hold_starts_.remove(*event.since);
    hold_time_.add(event.held);
  }

  void add_release(Counter& outcome, const Event& event) noexcept {
    outcome.add();
    if (event.loss) return;  // the `lost` event has counted the end of the hold
    // A lease from Client::adopt counts as held only from its first renewal. If it is released before that, `held` is 0
    // and there is no hold to end. We check `elapsed` too, because under a test clock that stands still, all durations
    // of an ordinary lease are 0 as well.
    if (event.held == 0ns && event.elapsed != 0ns) return;
    end_hold(event);
  }

  // A write that its caller has stopped is counted apart, because it says nothing about the server.
  void add_write(Counter& outcome, const Event& event) noexcept {
    (was_stopped(event) ? writes_cancelled_ : outcome).add();
  }

  void add_if_unknown(const Event& event) noexcept {
    if (event.error != nullptr && event.error->code == Errc::unknown_outcome) unknown_outcomes_.add();
  }

  Counter acquired_, busy_, unknown_, unavailable_;
  Histogram acquire_time_;
  Gauge waiting_;
  Histogram wait_time_;
  Counter wait_attempts_;
  Gauge held_;
  Histogram hold_time_;
  Counter renewed_, renew_failed_;
  Histogram renew_slack_;
  std::array<TimedCounter, static_cast<std::size_t>(LossCause::unknown_write) + 1> lost_;  // indexed by LossCause
  TimedCounter stopped_by_deadline_, stopped_by_no_progress_;
  Counter released_, release_failed_;
  Counter unknown_outcomes_;
  Counter withdrawn_, withdraw_failed_;
  Counter runs_succeeded_, runs_failed_, runs_interrupted_;
  Counter writes_refused_, writes_failed_, writes_unconfirmed_, writes_unknown_, writes_cancelled_;
  CallTally calls_;
  CallStreaks streaks_;
  StartTimes hold_starts_, wait_starts_;
};

// Has a LeaseTally for each group into which the program sorts its leases. No group is ever removed, because the end of
// a lease must be counted in the same group as its grant.
class GroupTallies {
 public:
  GroupTallies() : other_(groups_["other"]) {}

  LeaseTally& other() noexcept { return other_; }

  // Returns the counters of a group, and adds the group if it is new. Once there are `max_groups` groups, new ones are
  // counted under "other".
  LeaseTally& find_or_add(const std::string& group, std::size_t max_groups) {
    if (group.empty()) return other_;
    const MutexLock lock(mutex_);
    const bool is_full = groups_.size() > max_groups;
    if (is_full && !groups_.contains(group)) return other_;
    return groups_[group];
  }

  std::vector<MetricsSnapshot::Group> read() const {
    std::vector<MetricsSnapshot::Group> all;
    const MutexLock lock(mutex_);
    all.reserve(groups_.size());
    for (const auto& [name, tally] : groups_) all.push_back({tally.read(), name});
    return all;
  }

 private:
  mutable Mutex mutex_;
  std::map<std::string, LeaseTally> groups_ REDLEASE_GUARDED_BY(mutex_);
  LeaseTally& other_;
};

// All that a Metrics has counted in one process.
struct Tally {
  LeaseTally all_leases;
  GroupTallies groups;
  Counter connected, connect_failed;
  ServerCounts servers;
  Counter polling;
  Counter eviction_risks;
  Counter stalls;
  Counter stalled_time;  // in nanoseconds
  Counter dropped_events;
};

}  // namespace detail
using namespace detail;

struct Metrics::State {
  LeaseTally& group_tally(std::string_view name) noexcept {
    GroupTallies& groups = tally.get().groups;
    try {
      return groups.find_or_add(group_of(name), max_groups);
    } catch (...) {
      return groups.other();  // the program's function has thrown, and the event must still be counted
    }
  }

  std::function<std::string(std::string_view)> group_of;  // empty if there are no groups
  std::size_t max_groups{0};
  PerProcess<Tally> tally{[] { return new Tally; }};
};

Metrics::Metrics() : state_(std::make_unique<State>()) {
  (void)state_->tally.get();  // allocates the counters now, so that on_event() does not have to
}

Metrics::~Metrics() = default;

void Metrics::group_by(std::function<std::string(std::string_view)> group_of, std::size_t max_groups) {
  state_->group_of = std::move(group_of);
  state_->max_groups = max_groups;
}

void Metrics::on_event(const Event& event) noexcept {
  using enum Event::Kind;
  Tally& tally = state_->tally.get();
  switch (event.kind) {
    case connected:
      tally.connected.add();
      tally.servers.add(event.server, /*connected=*/true);
      break;
    case connect_failed:
      tally.connect_failed.add();
      tally.servers.add(event.server, /*connected=*/false);
      break;
    case polling: tally.polling.add(); break;
    case eviction_risk: tally.eviction_risks.add(); break;
    case tls_reload_failed: break;  // not counted: what matters is the reason, which only a log can show
    case stalled:
      tally.stalls.add();
      tally.stalled_time.add(static_cast<std::uint64_t>(std::max(event.elapsed, nanoseconds(0)).count()));
      break;
    case dropped: tally.dropped_events.add(event.count); break;
    default:  // all other events belong to a lease
      tally.all_leases.add(event);
      if (state_->group_of) state_->group_tally(event.key).add(event);
  }
}

MetricsSnapshot Metrics::snapshot() const {
  const Tally& tally = state_->tally.get();
  MetricsSnapshot snapshot{tally.all_leases.read()};
  if (state_->group_of) snapshot.groups = tally.groups.read();
  snapshot.connected = tally.connected.read();
  snapshot.connect_failed = tally.connect_failed.read();
  snapshot.servers = tally.servers.read();
  snapshot.polling = tally.polling.read();
  snapshot.eviction_risks = tally.eviction_risks.read();
  snapshot.stalls = tally.stalls.read();
  snapshot.stalled_time = nanoseconds(tally.stalled_time.read());
  snapshot.dropped_events = tally.dropped_events.read();
  return snapshot;
}

}  // namespace redlease::inline v0
