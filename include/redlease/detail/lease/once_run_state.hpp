#pragma once
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>

#include "redlease/detail/lease/once_record.hpp"
#include "redlease/detail/lease/once_run.hpp"

namespace redlease::inline v0::detail {

// OnceRun documents the steps.
struct OnceRun::State {
  State(const Client&, const LeaseKey&, const OnceOptions&, const LeaseOptions&);

  bool prepare(Millis& wait, const std::stop_token&, const OnWait&);
  bool acquire(Millis wait, const Request&, const std::stop_token&);
  bool begin(const Guard&, const std::stop_token&, const OnWait&);
  bool cancel();
  void finish(const Guard&, int exit_code, const std::stop_token&, const OnWait&);
  void interrupt();
  const OnceResult& result() const noexcept { return result_; }

 private:
  Result<RecordReply> swap(const RecordRequest&, const Cancellation& retries, const OnWait& = {});
  Cancellation few_retries() const { return {deadline_in(2 * op_timeout_), {}}; }
  // These return whether the period's next run may still start. If not, they have set the result.
  bool read_record(const Cancellation& retries, const OnWait& = {});
  bool reread_record(const std::stop_token&);
  bool watch_record(const std::stop_token& wait_has_ended);
  bool on_record(RecordReply);
  bool await_retry_delay(const Guard&, const std::stop_token&, const OnWait&);
  // These set the result, and return false.
  bool conclude(OnceOutcome, std::string_view text, std::error_code = {});
  bool skip(OnceOutcome);
  bool not_acquired(const Error&);
  bool not_started(const Error&);
  // Reports the end of the run, and returns it. Throws std::logic_error if no run is in progress.
  StoredRun end_run(RunState, Event::Kind);
  // Whether a run of this period has been seen.
  bool has_started() const { return next_attempt(period_, last_) > 1; }

  const std::shared_ptr<Core> core_;
  const std::string key_, label_;
  const OnceOptions options_;
  const Millis op_timeout_;
  Period period_;
  RecordReply found_;              // by the latest read
  std::optional<StoredRun> last_;  // the run in that record, or the later one that the server has lost
  bool may_still_run_{false};      // the server has forgotten a run, which learns that only within its ttl
  std::optional<StoredRun> own_;   // from begin() until the run ends or is cancelled
  Deadline begun_{};
  OnceResult result_;
};

}  // namespace redlease::inline v0::detail
