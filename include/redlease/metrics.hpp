#pragma once
// Metrics, an Observer that counts a Client's events for Prometheus, and the snapshots of its numbers.
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/export.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0 {

/// What has happened to all leases of a process, or to one group of them. docs/metrics.md explains each number.
struct LeaseMetrics {
  /// A histogram of durations, with cumulative buckets as in Prometheus.
  struct Histogram {
    /// The durations up to one bound.
    struct Bucket {
      std::chrono::nanoseconds le{};  ///< its upper bound, inclusive
      std::uint64_t count{};          ///< how many durations were at most `le`, including lower buckets
    };
    std::vector<Bucket> buckets{};  ///< the buckets, by ascending bound
    std::uint64_t count{};          ///< how many durations there were, including those above the last bound
    /// The sum of all durations. It starts again from zero at 2^63 ns (292 years), like a counter that is reset.
    std::chrono::nanoseconds sum{};
  };

  /// Calls to acquire, by their final outcome. A guard of several names counts each time that it asks for a name.
  struct Calls {
    std::uint64_t acquired{};  ///< calls that got the lease
    /// Calls that found another holder, and had no wait or only stood by (Event::standby).
    std::uint64_t busy{};
    std::uint64_t wait_timed_out{};  ///< the other calls that found the lease busy until their wait had ended
    std::uint64_t unknown{};         ///< calls that ended with a request in doubt
    std::uint64_t unavailable{};     ///< calls that failed and left nothing on the server
    std::uint64_t cancelled{};       ///< calls that a stop request has ended, even during a request
  };

  std::uint64_t acquired{};     ///< attempts to acquire that got the lease
  std::uint64_t busy{};         ///< attempts that found another holder
  std::uint64_t unknown{};      ///< attempts that got no reply
  std::uint64_t unavailable{};  ///< attempts that failed and left nothing on the server
  Histogram acquire_time{};     ///< how long each attempt took

  std::uint64_t waiting{};        ///< acquires with a LeaseOptions::wait that are in progress now
  Histogram wait_time{};          ///< how long each finished wait took
  std::uint64_t wait_attempts{};  ///< how many attempts the finished waits have made in all

  std::uint64_t held{};   ///< leases that this process holds now
  Histogram hold_time{};  ///< how long each lease was held, from its grant to its release or loss

  std::uint64_t renewed{};       ///< renewals that succeeded
  std::uint64_t renew_failed{};  ///< renewals whose outcome was `unknown` or `unavailable`
  Histogram renew_slack{};       ///< how far before the old deadline each renewal came

  std::uint64_t lost_by_deadline{};                     ///< leases whose deadline passed without a renewal
  std::uint64_t lost_gone{};                            ///< leases whose key had disappeared from the server
  std::uint64_t lost_taken{};                           ///< leases whose key had another holder's token
  std::uint64_t lost_by_max_hold{};                     ///< leases that LeaseOptions::max_hold has ended
  std::uint64_t lost_by_no_progress{};                  ///< leases that LeaseOptions::progress_timeout has ended
  std::chrono::sys_seconds last_lost_by_deadline{};     ///< when a lease last passed its deadline, or the epoch
  std::chrono::sys_seconds last_lost_gone{};            ///< when a lease was last found gone, or the epoch
  std::chrono::sys_seconds last_lost_taken{};           ///< when a lease was last found taken, or the epoch
  std::chrono::sys_seconds last_lost_by_max_hold{};     ///< when max_hold last ended a lease, or the epoch
  std::chrono::sys_seconds last_lost_by_no_progress{};  ///< when progress_timeout last ended a lease, or the epoch

  std::uint64_t released{};        ///< releases that the server confirmed
  std::uint64_t release_failed{};  ///< releases whose outcome was `not_held`, `unknown` or `unavailable`

  /// Acquires, renewals, releases and writes that were sent and never answered, unless the caller stopped.
  std::uint64_t unknown_outcomes{};
  /// Tokens that a failed or unanswered request may have left on the server, and that the Client has removed since.
  std::uint64_t withdrawn{};
  /// Tokens that a failed or unanswered request may have left on the server, and that the Client could not remove. If
  /// one is on the server, its name stays busy until its ttl ends, or its min_hold if that is longer.
  std::uint64_t withdraw_failed{};

  std::uint64_t runs_succeeded{};    ///< runs of run_once() in this process that ended with 0
  std::uint64_t runs_failed{};       ///< runs that ended with another code, or threw
  std::uint64_t runs_interrupted{};  ///< runs that were told to stop, or lost their lease

  Calls calls{};  ///< how the calls to acquire have ended
  /// For how long the oldest lease that this process still holds has been held, or 0. It is measured by the real clock.
  /// Leases with LeaseOptions::long_lived are left out.
  std::chrono::seconds oldest_held{};
  /// For how long the oldest wait that is in progress has lasted, or 0. Those that only stand by are left out.
  std::chrono::seconds oldest_wait{};

  /// For how long every attempt has been `unknown` or `unavailable`: the time from the first of them to the latest, by
  /// the real clock. It is 0 once an attempt gets the lease or finds it busy, or run_once() skips its job. It is also 0
  /// if only one call has failed, unless a wait is in progress.
  std::chrono::seconds acquires_failing{};
  /// For how long every wait has timed out or was stopped while the lease was busy: the time from the end of the first
  /// to the end of the latest. It is 0 once any lease is acquired. Waits that only stand by are left out.
  std::chrono::seconds waits_failing{};

  /// Leases whose work was asked to stop at LeaseOptions::stop_before, because they were not renewed in time.
  std::uint64_t stopped_by_deadline{};
  /// Leases whose work was asked to stop at LeaseOptions::stop_before, because it had reported no progress.
  std::uint64_t stopped_by_no_progress{};
  std::chrono::sys_seconds last_stopped_by_deadline{};     ///< when stopped_by_deadline last grew, or the epoch
  std::chrono::sys_seconds last_stopped_by_no_progress{};  ///< when stopped_by_no_progress last grew, or the epoch

  std::uint64_t writes_refused{};      ///< writes that are certainly not done
  std::uint64_t writes_failed{};       ///< writes in which a command has failed, after those before it have run
  std::uint64_t writes_unconfirmed{};  ///< writes that are done, but that too few replicas have confirmed
  std::uint64_t writes_unknown{};      ///< writes of which it is unknown whether they are done
  /// Writes that a stop request has ended, even during a request. The four numbers above leave them out.
  std::uint64_t writes_cancelled{};
  /// Leases that were given up because the outcome of a write was unknown, also if a stop request had ended that write.
  std::uint64_t lost_by_unknown_write{};
  std::chrono::sys_seconds last_lost_by_unknown_write{};  ///< when lost_by_unknown_write last grew, or the epoch
};

/// What a Metrics has counted so far. The members of LeaseMetrics are the totals over all leases.
struct MetricsSnapshot : LeaseMetrics {
  /// The numbers of the leases in one group.
  struct Group : LeaseMetrics {
    std::string name{};  ///< what the function that was given to Metrics has returned, or "other"
  };

  /// The attempts to connect to one server.
  struct ServerConnects {
    std::string server{};       ///< as in Event::server: "redis://host:6379/0"
    std::uint64_t connected{};  ///< attempts that succeeded
    std::uint64_t failed{};     ///< attempts that failed
    /// The time from the first to the latest of the attempts that have failed since the last success, or 0.
    std::chrono::seconds failing{};
  };

  /// The groups, sorted by name. The list is empty unless the Metrics was constructed with a `group_of` function. If it
  /// was, the list always includes the group "other".
  std::vector<Group> groups{};

  std::uint64_t connected{};                ///< connections made
  std::uint64_t connect_failed{};           ///< attempts to connect that failed
  std::vector<ServerConnects> servers{};    ///< the attempts to connect by server, for the first 32 servers seen
  std::uint64_t polling{};                  ///< Clients whose waiters poll, because the server cannot wake them
  std::uint64_t eviction_risks{};           ///< Clients that have found a server which may evict their leases
  std::uint64_t stalls{};                   ///< times that this process did not run, although it should have
  std::chrono::nanoseconds stalled_time{};  ///< the total length of those stalls
  std::uint64_t dropped_events{};           ///< events that were not counted, because the observers were too slow
};

/// Counts what happens, for Prometheus or for reading it in the program. Hand one to ClientOptions::observer, the same
/// one to all Clients of a process.
///
/// Thread-safe. A forked child starts from zero.
class REDLEASE_EXPORT Metrics : public Observer {
 public:
  /// Counts all leases together. An event then costs a few atomic additions. A failure, and the start and the end of a
  /// hold or a wait, also take a lock for a moment.
  Metrics();

  /// Also counts each group of leases by itself, which to_prometheus() shows with the label `group`:
  ///
  ///     // "order:42" and "order:43" are in the group "order".
  ///     Metrics metrics([](std::string_view name) { return name.substr(0, name.rfind(':')); });
  ///
  /// `group_of` gets a lease's name without ClientOptions::key_prefix, and returns a std::string, a std::string_view or
  /// a string literal. It is called for each event of a lease, from several threads at once, and must always give the
  /// same group for the same name. Looking the group up takes a lock too.
  ///
  /// The first `max_groups` groups keep their names. All further ones are counted as the group "other", and so are the
  /// leases for which `group_of` returns an empty text or throws.
  template <std::invocable<std::string_view> Function>
  explicit Metrics(Function group_of, std::size_t max_groups = 32) : Metrics() {
    // The result is copied at once, so a function may return a view as well as a temporary string.
    group_by([function = std::move(group_of)](std::string_view name) { return std::string(function(name)); },
             max_groups);
  }

  ~Metrics() override;

  /// Returns the current numbers. Events may be counted while the snapshot is taken, so two numbers may differ by a few
  /// events. Within a histogram, `count` and the buckets always agree.
  MetricsSnapshot snapshot() const;

  /// The snapshot in Prometheus' text exposition format (version 0.0.4), whatever the locale. No label names a lease:
  /// Prometheus would keep time series for every name that was ever used.
  ///
  /// `labels` are added to each number, as in `to_prometheus(R"(task="report")")`. If several programs write files for
  /// the same node exporter, give each program different labels. If two numbers have the same name and labels, the
  /// exporter drops one of them.
  std::string to_prometheus(std::string_view labels = {}) const;

  void on_event(const Event&) noexcept override;

 private:
  void group_by(std::function<std::string(std::string_view)> group_of, std::size_t max_groups);

  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace redlease::inline v0
