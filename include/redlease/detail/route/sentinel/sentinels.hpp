#pragma once
// The class Sentinels finds out which server is the primary, and PrimaryDialer connects a backend to that server. Both
// loops of a Client share one Sentinels object, which is thread-safe and runs its own tasks on the renewal loop. Each
// PrimaryDialer belongs to one loop, and is used under that loop's lock.
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/resp/background_timeout.hpp"
#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/resp/reconnect_backoff.hpp"
#include "redlease/detail/route/sentinel/handshake_turns.hpp"
#include "redlease/detail/route/sentinel/primary_tracker.hpp"
#include "redlease/detail/route/sentinel/suspension.hpp"

namespace redlease::inline v0::detail {

// The primary that the sentinels watch.
struct Primary {
  ServerConfig endpoint;
  // This is stopped when the primary is suspended or replaced, which closes all connections to it.
  std::stop_source given_up{};
};

// Asks the sentinels for the primary, and asks again when one of them announces a failover. Each sentinel address has
// its own task, called a watcher, so a sentinel that hangs does not delay the others.
class Sentinels {
 public:
  // The watchers run on the loop `home`. Tasks of other loops lock `home` while they hold their own loop's lock, so
  // `home` must allow that (Loop::allow_lock_inside). `group` is the parsed URL, which names the sentinels.
  Sentinels(Loop& home, ServerConfig group);

  const ServerConfig& group() const noexcept { return group_; }
  HandshakeTurns& handshake_turns() noexcept { return handshake_turns_; }
  Suspension& suspension() noexcept { return suspension_; }

  // Returns the primary, as far as it is known. The first call waits until a sentinel has named it, and then spends up
  // to a quarter of its remaining time waiting for a majority. Every call waits for the end of a Suspension, and fails
  // with `not_ready` if that comes too late. It fails with `resolve_failed` if no sentinel knows the primary's name,
  // with `timed_out` or `cancelled`, or with the reason why no sentinel replied.
  Task<Result<Primary>> primary(Loop&, const Cancellation&);
  // Checks that a new connection has reached the primary, and not a replica or another server at its address.
  Task<std::optional<Error>> verify(const Primary&, Connection&, const Cancellation&);
  // Is called when connecting to the primary has failed. The sentinels are then asked again in the background.
  void on_failure(const Primary&, const Error&, Deadline now) noexcept;

 private:
  // The state of the task that watches one sentinel address. Only that task changes it, while holding the mutex, so the
  // task may read it without the mutex.
  struct Watcher {
    const ServerConfig* name{nullptr};      // the sentinel's host name and port, as the URL gives them
    std::optional<ServerConfig> address{};  // the address of that host name which this watcher asks
    std::optional<SentinelReport> report{};
    Error error{};  // why the last query failed, if there is no report
    // The ID of the sentinel that we expect at this address. At first, that is the first one to reply here. Another
    // sentinel takes its place once a majority names the same primary as that sentinel.
    std::string sentinel_id{};
    bool tried{false};  // at least one query has ended, with a report or with an error
    bool started{false};
  };

  class FailoverListener;

  std::optional<Result<Primary>> discovered_primary(Loop&, const Cancellation&, Deadline& wait_until);
  void start_watchers();
  Task<void> watch(Watcher&, std::unique_ptr<Broadcast::Listener> requery);
  bool assign(Watcher&, std::vector<ServerConfig> addresses);
  Task<bool> query(Watcher&, Signal& requery);
  Task<void> repeat_queries(Watcher&, Connection&, Signal& requery);
  bool has_majority();
  bool needs_new_connection();
  void on_error(Watcher&, Error);
  void on_report(Watcher&, SentinelReport);
  void on_replica_selected(std::string_view address);
  void give_up_primary() noexcept REDLEASE_REQUIRES(mutex_);
  bool is_current(const Primary&) const noexcept REDLEASE_REQUIRES(mutex_);
  std::vector<SentinelReport> reports() const REDLEASE_REQUIRES(mutex_);
  Error why_unknown() const REDLEASE_REQUIRES(mutex_);

  Loop& home_;
  const ServerConfig group_;
  BackgroundTimeout timeout_;
  HandshakeTurns handshake_turns_;
  Broadcast changed_, requery_;
  Suspension suspension_{changed_};
  Mutex mutex_;
  PrimaryTracker tracker_ REDLEASE_GUARDED_BY(mutex_);
  std::optional<Primary> primary_ REDLEASE_GUARDED_BY(mutex_);
  bool discovered_ REDLEASE_GUARDED_BY(mutex_){false};  // the initial wait for a majority of reports is over
  // Whether the latest server that has called itself the primary was accepted as such.
  bool has_accepted_ REDLEASE_GUARDED_BY(mutex_){false};
  Deadline discovery_ends_ REDLEASE_GUARDED_BY(mutex_){Deadline::max()};
  std::list<Watcher> watchers_ REDLEASE_GUARDED_BY(mutex_);
  TaskGroup tasks_;
};

// Connects to the server that the sentinels name, and verifies that it is the primary. It keeps trying until that
// succeeds, an error is final, the deadline has passed or a stop is requested. After a failover, all connections to the
// former primary are closed.
class PrimaryDialer final : public Dialer {
 public:
  PrimaryDialer(Loop& loop, std::shared_ptr<Sentinels> sentinels)
      : Dialer(loop, sentinels->group()), sentinels_(std::move(sentinels)) {}
  Task<Opened> open(const Cancellation&) override;
  bool follows_failover() const noexcept override { return true; }

 private:
  Task<Opened> connect_in_turn(const Primary&, const Cancellation&);
  Task<void> extend_turn();
  Task<Opened> connect_to(const Primary&, const Cancellation&);
  Task<std::optional<Error>> verify(const Primary&, Connection&, const Cancellation&);

  const std::shared_ptr<Sentinels> sentinels_;
  ReconnectBackoff backoff_;  // all links that use this dialer share one backoff
};

}  // namespace redlease::inline v0::detail
