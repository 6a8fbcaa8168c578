#pragma once
// The private state of a OnceRun, which only once_run.ipp uses. It belongs to the caller's thread, except during
// acquire(), when the thread that watches the job's record uses it.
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

// The public members implement the steps of the same names, which once_run.hpp describes.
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
  RecordRequest reading() const { return {.key = key_, .retention = retention_after_read(options_)}; }
  Cancellation few_retries() const { return {deadline_in(2 * op_timeout_), {}}; }
  // These return whether the period's next run may still start. If not, they have set the result.
  bool read_record(const Cancellation& retries, const OnWait& = {});
  bool reread_record(const std::stop_token&);
  bool watch_record(const std::stop_token& wait_has_ended);
  template <class MakeTask>
  auto run(const MakeTask&);
  bool sleep(LeaseClock::duration, const Cancellation&);
  bool on_record(RecordReply);
  bool await_retry_delay(const Guard&, const std::stop_token&, const OnWait&);
  // These four set the result of the call. They always return false, so that a step can end with `return
  // skip(reason);`.
  bool conclude(OnceOutcome, std::string_view text, std::error_code = {});
  bool skip(OnceOutcome);
  bool not_acquired(const Error&);
  bool not_started(const Error&);
  // Ends this caller's run, and returns it. Throws std::logic_error if no run is in progress.
  StoredRun end_run(RunState);
  // Tells the observers how a run has ended, and how long its work took.
  void report_run(Event::Kind, const RunRecord&, LeaseClock::duration elapsed) const;
  // Whether a run of this period has been seen.
  bool has_started() const { return next_attempt(period_, last_) > 1; }

  const std::shared_ptr<Core> core_;
  const std::string key_, label_;
  const OnceOptions options_;
  const Millis op_timeout_;
  const Guard* guard_{nullptr};  // the job's lease, from begin() on
  Period period_;
  RecordReply found_;  // the reply to the latest read of the record
  // The latest run that is known. It comes from `found_`, unless the server has forgotten a later run that this caller
  // had already seen.
  std::optional<StoredRun> last_;
  // The server has forgotten a run that was in progress. The process that runs it may need one ttl to notice that its
  // lease is lost, so the next attempt waits for that long.
  bool may_still_run_{false};
  std::optional<StoredRun> own_;  // this caller's run, from begin() until it ends or is cancelled
  Deadline begun_{};
  OnceResult result_;
};

}  // namespace redlease::inline v0::detail
