#pragma once
// OnceRun is one call of a once-per-period job, divided into steps. run_once() calls them in order. So does the tool's
// `once` command, which acquires the lease and runs the work in its own way. The steps block the calling
// thread.
#include <functional>
#include <memory>
#include <stop_token>
#include <string_view>

#include "redlease/once.hpp"

namespace redlease::inline v0::detail {

// Call prepare(), acquire() and begin(), do the work, call finish() or interrupt(), and release. If a step returns
// false, the job must not run, and result() says why.
//
// The steps block. The object is neither copied nor moved, and not thread-safe.
class REDLEASE_EXPORT OnceRun {
 public:
  // An optional callback that a step calls on the caller's thread before it sleeps. `what` tells the user what the step
  // is waiting for.
  using OnWait = std::function<void(std::string_view what)>;
  // The caller's function for acquiring the job's exclusive lease, with this wait and this stop token. It must keep the
  // guard, and return the error of the acquire, which has no code after a success.
  using Request = std::function<Error(Millis wait, const std::stop_token& stop)>;

  // Sends nothing. Throws std::invalid_argument as run_once() does.
  OnceRun(const Client&, const LeaseKey& key, const OnceOptions&, const LeaseOptions&);
  ~OnceRun();

  // Reads the record and the server's time, determines the period, and sleeps if that has not begun yet. If the read
  // fails, it is retried for up to `wait`. The time spent on reading is subtracted from `wait`.
  [[nodiscard]] bool prepare(Millis& wait, const std::stop_token& = {}, const OnWait& = {});
  // Waits for the lease for up to `wait`, by calling `request` once on this thread.
  //
  // Meanwhile another thread reads the record every few seconds, and stops the request's token if the record shows that
  // this caller has nothing left to run. That thread uses this object, so `request` must not, not even by calling
  // result(). The request's token is also stopped when the stop token passed to acquire() is.
  //
  // Throws std::logic_error before prepare(), and std::system_error if no thread can be started.
  [[nodiscard]] bool acquire(Millis wait, const Request& request, const std::stop_token& = {});
  // Sleeps for what is left of OnceOptions::retry_delay, and records the start. Throws std::invalid_argument if the
  // guard does not have the lease of `key`. The guard must stay where it is until cancel() or finish() has returned.
  [[nodiscard]] bool begin(const Guard&, const std::stop_token& = {}, const OnWait& = {});
  // A temporary guard is refused, because it would release its lease before the work begins.
  bool begin(const Guard&&, const std::stop_token& = {}, const OnWait& = {}) = delete;
  // Undoes begin() if the work has not started, so that the run uses up no attempt. Returns false if the server has not
  // confirmed that. It does nothing before begin() and after finish().
  bool cancel();
  // Records the result, where 0 means success. Call it before the release, or the next holder finds the run
  // interrupted. If the server cannot be reached, the request is repeated for up to 30 s, within the ttl. A stop ends
  // these retries, but the result is sent at least once. Throws std::logic_error unless begin() has returned true.
  void finish(const Guard&, int exit_code, const std::stop_token& = {}, const OnWait& = {});
  // Ends a run that was told to stop. Whatever the work has returned, it may have left something undone, so the run
  // keeps no result and counts as interrupted. Sends nothing. Throws as finish() does.
  void interrupt();

  // Returns the result of the steps so far. After begin(), OnceResult::last_run is this caller's own run.
  const OnceResult& result() const noexcept;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace redlease::inline v0::detail
