#pragma once
// Finds out from sentinels which server is the primary.
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/resp/background_timeout.hpp"
#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/resp/reconnect_backoff.hpp"
#include "redlease/detail/route/sentinel/primary_tracker.hpp"

namespace redlease::inline v0::detail {

// The primary that the sentinels watch.
struct Primary {
  ServerConfig endpoint;
  // Stopped when another server has replaced it. All connections to it are closed then.
  std::stop_source given_up{};
};

// Asks sentinels for the primary, and again when one of them reports a failover. Each address of each host name has a
// task that asks it and then listens to it, so a hung one delays nobody. Tasks of any loop may use it.
class Sentinels {
 public:
  // `home` runs the watchers. Its tasks must never lock another loop. `group`: the endpoint that names the sentinels.
  Sentinels(Loop& home, ServerConfig group);

  const ServerConfig& group() const noexcept { return group_; }

  // The primary, as far as it is known. The first call waits until a sentinel has named it, and then until most have
  // replied, for a quarter of its time. Errors: resolve_failed if no sentinel knows the name; timed_out; cancelled; or
  // why no sentinel replied.
  Task<Result<Primary>> primary(Loop&, const Cancellation&);
  // Checks that a new connection has reached that primary, and not a replica or another server at its address.
  Task<std::optional<Error>> verify(const Primary&, Connection&, const Cancellation&);
  // The primary could not be used. The sentinels are asked again, in the background.
  void on_failure(const Primary&, const Error&, Deadline now) noexcept;

 private:
  // Only its own task changes it, and with the mutex.
  struct Watcher {
    const ServerConfig* name{nullptr};      // as in the URL
    std::optional<ServerConfig> address{};  // one address of that name
    std::optional<SentinelReport> report{};
    Error error{};              // of the last query, if there is no report
    std::string sentinel_id{};  // of the first sentinel here, or the latest that a majority agreed with
    bool tried{false}, started{false};
  };

  std::optional<Result<Primary>> settled_primary(Deadline now, const Cancellation&, Deadline& wait_until);
  void start_watchers();
  Task<void> watch(Watcher&, std::unique_ptr<Broadcast::Listener> requery);
  bool assign(Watcher&, std::vector<ServerConfig> addresses);
  Task<bool> query(Watcher&, Signal& requery);
  void on_error(Watcher&, Error);
  void on_report(Watcher&, SentinelReport);
  bool is_current(const Primary&) const noexcept REDLEASE_REQUIRES(mutex_);
  std::vector<SentinelReport> reports() const REDLEASE_REQUIRES(mutex_);
  Error why_unknown() const REDLEASE_REQUIRES(mutex_);

  Loop& home_;
  const ServerConfig group_;
  BackgroundTimeout timeout_;
  Broadcast changed_, requery_;
  Mutex mutex_;
  PrimaryTracker tracker_ REDLEASE_GUARDED_BY(mutex_);
  std::optional<Primary> primary_ REDLEASE_GUARDED_BY(mutex_);
  bool settled_ REDLEASE_GUARDED_BY(mutex_){false};  // callers no longer wait for more reports
  Deadline settle_at_ REDLEASE_GUARDED_BY(mutex_){Deadline::max()};
  std::list<Watcher> watchers_ REDLEASE_GUARDED_BY(mutex_);
  TaskGroup tasks_;
};

// Connects to the primary that the sentinels name, if it confirms that it is one. Until it does, an attempt continues
// within its limits. After a failover, all connections to the former primary are closed.
class PrimaryDialer final : public Dialer {
 public:
  PrimaryDialer(Loop& loop, std::shared_ptr<Sentinels> sentinels)
      : Dialer(loop, sentinels->group()), sentinels_(std::move(sentinels)) {}
  Task<Opened> open(const Cancellation&) override;
  bool follows_failover() const noexcept override { return true; }

 private:
  const std::shared_ptr<Sentinels> sentinels_;
  ReconnectBackoff backoff_;  // of all links that use this dialer
};

}  // namespace redlease::inline v0::detail
