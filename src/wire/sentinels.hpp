#pragma once
// Finds out from sentinels which server is the primary.
#include <condition_variable>
#include <cstddef>
#include <list>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "../base/mutex.hpp"
#include "../os/waker.hpp"
#include "background_timeout.hpp"
#include "connection.hpp"
#include "primary_tracker.hpp"
#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// The primary that the sentinels watch.
struct Primary {
  Endpoint endpoint;
  // Stopped when another server has replaced it. All connections to it are closed then.
  std::stop_source given_up{};
};

// Asks sentinels for the primary, and again when one of them reports a failover. Thread-safe. Each address of each
// host name has a thread that asks it and then listens to it, so a hung one delays nobody.
class Sentinels {
 public:
  // `group`: the endpoint that names the sentinels. It must outlive this object.
  explicit Sentinels(const Endpoint& group);
  ~Sentinels();
  Sentinels(const Sentinels&) = delete;
  Sentinels& operator=(const Sentinels&) = delete;

  // The primary, as far as it is known. The first call waits until a sentinel has named it, and then until most have
  // answered, for a quarter of its time. Errors: resolve_failed if no sentinel knows the name; timed_out; cancelled; or
  // why no sentinel answered.
  Result<Primary> primary(const Limits&);

  // Checks that a new connection has reached that primary, and not a replica or another server at its address.
  std::optional<Error> verify(const Primary&, Connection&, const Limits&);

  // The primary could not be used. The sentinels are asked again, in the background.
  void on_failure(const Primary&, const Error&) noexcept;

 private:
  // Once its thread runs, only that changes it, and with the mutex.
  struct Watcher {
    const Endpoint* name{nullptr};      // as in the URL
    std::optional<Endpoint> address{};  // one address of that name
    Waker woken{};
    std::optional<SentinelReport> report{};
    Error error{};              // of the last query, if there is no report
    std::string sentinel_id{};  // of the first sentinel here, or the latest that a majority agreed with
    bool tried{false};
    std::jthread thread{};
  };

  void start() REDLEASE_REQUIRES(mutex_);
  void watch(Watcher&, const std::stop_token&) noexcept;
  bool assign(Watcher&, std::vector<Endpoint> addresses, const std::stop_token&);
  bool query(Watcher&, const std::stop_token&);
  void listen(Watcher&, Connection&, const std::stop_token&) const noexcept;
  void on_error(Watcher&, Error) noexcept;
  void on_report(Watcher&, SentinelReport);
  void count_result(Watcher&) noexcept REDLEASE_REQUIRES(mutex_);
  bool is_current(const Primary&) const noexcept REDLEASE_REQUIRES(mutex_);
  std::vector<SentinelReport> reports() const REDLEASE_REQUIRES(mutex_);
  Error why_unknown() const REDLEASE_REQUIRES(mutex_);

  const Endpoint& group_;
  BackgroundTimeout timeout_;
  Mutex mutex_;
  std::condition_variable_any changed_;
  PrimaryTracker tracker_ REDLEASE_GUARDED_BY(mutex_);
  std::optional<Primary> primary_ REDLEASE_GUARDED_BY(mutex_);
  bool settled_ REDLEASE_GUARDED_BY(mutex_){false};  // callers no longer wait for more reports
  Deadline settle_at_ REDLEASE_GUARDED_BY(mutex_){Deadline::max()};
  std::size_t results_ REDLEASE_GUARDED_BY(mutex_){0};  // queries that have ended
  std::list<Watcher> watchers_ REDLEASE_GUARDED_BY(mutex_);
  std::list<Watcher> retired_ REDLEASE_GUARDED_BY(mutex_);  // their addresses are gone; not joined yet
};

}  // namespace redlease::inline v0::detail
