#pragma once
// How a program watches what its Client does: the events, the Observer interface that receives them, and a Logger.
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// Something that has happened in a Client. Members that do not apply to its kind are empty. Views and pointers live as
/// long as the call of Observer::on_event.
struct Event {
  /// What has happened.
  enum class Kind : std::uint8_t {
    acquired,         ///< an attempt to acquire has got the lease
    busy,             ///< an attempt to acquire has found another holder
    unknown,          ///< an attempt to acquire has got no reply
    unavailable,      ///< an attempt to acquire has failed, and has left nothing on the server
    wait_started,     ///< an acquire with a LeaseOptions::wait begins; wait_ended always follows
    wait_ended,       ///< that acquire has ended, and `outcome` says how
    renewed,          ///< a renewal has succeeded
    renew_failed,     ///< a renewal was `unknown` or `unavailable`; not reported for a guard's early renewals
    lost,             ///< a lease that was held is lost; reported once for each
    released,         ///< the server has confirmed a release
    release_failed,   ///< a release's outcome was `not_held`, `unknown` or `unavailable`
    abandoned,        ///< the program has given up a held lease without releasing it
    withdrawn,        ///< the Client has removed what an unanswered call may have left on the server
    withdraw_failed,  ///< the Client has given up a withdrawal, so the name may be busy until its ttl or min_hold ends
    connected,        ///< a connection was made, or an old one works again after `connect_failed`
    connect_failed,   ///< an attempt to connect has failed
    polling,          ///< the server cannot wake waiters, so they poll for their turn; reported once
    eviction_risk,    ///< the server evicts keys when it is full, so two clients could hold a lease; reported once
    /// The TLS files cannot be loaded again, so new connections use those that were loaded before. It is reported once,
    /// and again only after a load has succeeded in between.
    tls_reload_failed,
    stalled,          ///< this process did not run for `elapsed`, although it should have
    dropped,          ///< `count` events were not reported, because the observers are too slow
    run_succeeded,    ///< a run of run_once() has ended with 0
    run_failed,       ///< a run has ended with another code than 0, or has thrown
    run_interrupted,  ///< a run was told to stop or has lost its lease, and has no result
    /// A guard has reached LeaseOptions::stop_before, so its work is asked to stop, and `stop_cause` says why. It is
    /// not reported if max_hold or `renew = false` ends the turn of work that is healthy.
    stop_requested,
    run_skipped,  ///< run_once() has read the job's record, and found that it need not run the job
    // These four report a write, by Client::write, Client::update or an asynchronous call, that has not succeeded.
    write_refused,      ///< a write is certainly not done, for example because its lease is lost
    write_failed,       ///< a command of a write has failed, after those before it have run
    write_unconfirmed,  ///< a write is done, but too few replicas have confirmed it
    write_unknown,      ///< it is unknown whether a write is done, so its lease is given up
  };

  Kind kind{};                          ///< what has happened
  std::string_view key{};               ///< the name of the lease, without ClientOptions::key_prefix
  std::string_view server{};            ///< "redis://host:6379/0", without user and password
  std::optional<FencingToken> fence{};  ///< the fencing token, if this process holds or has held the lease
  /// This process, as "host:pid". For `busy` it is the process that holds the lease instead, if that is known.
  std::string_view holder{};
  std::string_view label{};            ///< the LeaseOptions::label of that holder
  std::chrono::nanoseconds elapsed{};  ///< how long the request, the wait, the run or the write took
  /// For `released`, `release_failed`, `lost`, `abandoned` and `stop_requested`: how long the lease was held; 0 if it
  /// never was.
  std::chrono::nanoseconds held{};
  /// For `renewed`: how long before the old deadline the reply came; 0 for the first renewal after Client::adopt.
  /// It is about the ttl once the deadline is the end of LeaseOptions::max_hold.
  std::chrono::nanoseconds slack{};
  /// For `wait_ended`, and for `busy` during a wait: how many attempts the wait has made. For the events of run_once():
  /// RunRecord::attempt.
  unsigned attempts{};
  std::uint64_t count{};  ///< for `dropped`: how many events were not reported
  /// Why something has failed, or why the lease was lost. If a stop request has ended an acquire or a write, the code
  /// is Errc::cancelled, even if the outcome is unknown. `busy` has an error only if the key never expires, and then
  /// not for the attempts of a wait that merely find this again.
  const Error* error{nullptr};
  /// For `lost`, and for the release of a lease that was lost: how it was lost.
  std::optional<LossCause> loss{};
  /// The final outcome of an acquire, in the one event that ends it. That is `wait_ended` if the acquire has a
  /// LeaseOptions::wait, and otherwise the event of its only attempt. The outcome is empty if an exception has ended
  /// the wait. A guard of several names reports an outcome each time that it asks for a name.
  std::optional<AcquireOutcome> outcome{};
  /// When the lease was granted, by ClientOptions::clock. For `wait_started` and `wait_ended`, when the wait began.
  std::optional<Deadline> since{};
  /// For `wait_started` and `wait_ended`: whether the caller is healthy even if it never gets the lease. That is so
  /// with LeaseOptions::long_lived, for run_once(), which only stands by while another process does the job, and for a
  /// single try for several names, which briefly waits for a rival.
  bool standby{};
  /// For the events of a lease that this process holds or has held: its LeaseOptions::long_lived.
  bool long_lived{};
  /// For `stop_requested`: LossCause::no_progress if the work has not reported any, and LossCause::deadline if the
  /// lease was not renewed in time. The lease is still held, and is not lost if the work releases it before its
  /// deadline.
  std::optional<LossCause> stop_cause{};
};

/// The enumerator's name, for logs; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(Event::Kind) noexcept;
template <>
inline constexpr bool detail::is_named_enum<Event::Kind> = true;

/// Receives the events of the Clients that have it in ClientOptions::observer. Logger and Metrics are ready ones.
///
/// **Threads.** on_event is called from several threads at once, with no lock held.
/// - The events of a blocking call are reported on its thread before it returns, so a slow observer delays the call.
///   There is one exception: while run_once() waits for its lease, another thread watches the job's record, and that
///   thread reports it if the record is malformed, or if the run is skipped.
/// - The events of asynchronous calls are reported on the one thread that serves all such calls, and not on the
///   program's loop. Only `wait_started` is reported by the call that starts the wait.
/// - Background events (renewals, losses, withdrawals) are reported in order by one further thread. Its queue holds up
///   to 2^16 renewals and 2^20 events in all, and a `dropped` event counts those that did not fit. When the Client is
///   destroyed, it waits for up to one op_timeout until the queued events are reported.
/// - Events about a connection are reported by the next call that ends. If the connection is the one for renewals, they
///   are background events.
///
/// A guard is renewed from the moment of its grant, so a slow observer cannot cost it its lease, unless it blocks for
/// longer than the guard's LeaseOptions::progress_timeout. If the observer is slow to get to the `acquired` event, the
/// guard's first renewals may be reported before that event. `lost` always comes after `acquired`.
///
/// on_event may destroy guards and Clients, but not the lease or guard whose call has caused the event. A guard
/// does not wait for observers as it does for its on_lost, so on_event must not end one that another thread is using.
class REDLEASE_EXPORT Observer {
 public:
  virtual ~Observer() = default;
  virtual void on_event(const Event&) noexcept = 0;  ///< handles one event
};

/// An Observer that turns events into lines for the program's log:
///
///     acquired key="invoices" server=redis://db:6379/0 fence=1887436801996618 holder=web-1:4242 elapsed=0.214ms
///
/// A line has the event's kind, then `name=value` pairs as in logfmt. It has no line end and no password.
///
/// **Repeated failures.** In an outage, many requests fail in the same way. The first one gets a line at once. Further
/// failures of the same kind, with the same server and error, are counted, and get one line about every 10 s:
///
///     renew_failed server=redis://db:6379/0 repeats=1628 since_last=7012.400ms error="..."
///
/// A Logger has no thread of its own. It writes that line when it next gets an event of any level, or when it is
/// destroyed before the process has begun to exit. Each loss, stop request, unknown write and run of a job has a line
/// of its own.
///
/// Thread-safe. Copies of a Logger share their sink and their counts.
class REDLEASE_EXPORT Logger final : public Observer {
 public:
  /// How much an event matters. A standby's wait that runs out is only `info`, and so is a cancelled call unless it
  /// leaves a write in doubt. The failed release of a lost lease is `debug`.
  enum class Level : std::uint8_t {
    debug,    ///< renewals, waits, connections and withdrawals that went well, a wait's repeated busy, and run_skipped
    info,     ///< acquired, busy, released, abandoned, run_succeeded, and a connection that ends an outage
    warning,  ///< failures, the events of writes, waits that ran out, a key that never expires, stop_requested,
              ///< polling, eviction_risk, tls_reload_failed, stalled, dropped
    error,    ///< a lease was lost
  };
  /// Writes one line. It is called from several threads at once. Exceptions are ignored. The Logger's destructor may
  /// call the sink, so everything that the sink refers to must outlive the Logger.
  using Sink = std::function<void(Level, std::string_view line)>;

  /// Events below `threshold` are not formatted. Throws std::invalid_argument if `sink` is empty.
  explicit Logger(Sink sink, Level threshold = Level::info);
  void on_event(const Event&) noexcept override;

 private:
  class State;
  const std::shared_ptr<State> state_;
};

/// The enumerator's name, for logs; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(Logger::Level) noexcept;
template <>
inline constexpr bool detail::is_named_enum<Logger::Level> = true;

}  // namespace redlease::inline v0
