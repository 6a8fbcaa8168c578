#pragma once
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "once_rules.hpp"

namespace redlease::inline v0 {
struct Core;

namespace detail {

// The steps of run_once, also for the tool, which acquires the lease itself. If a step returns false, the call is over,
// and result() says why.
class REDLEASE_EXPORT OnceCall {
 public:
  // Throws as run_once does.
  OnceCall(Client&, const LeaseKey&, const OnceOptions&, const LeaseOptions&);

  // Fixes the period, and sleeps if it has not begun. Takes the time spent on reaching the server off `wait`.
  bool prepare(Millis& wait, const std::stop_token&);
  // Records the start. The work may begin only if this returns true.
  bool begin(const LeaseGuard&);
  // Takes back the start, if there is one, since the work has not begun. Returns whether that is confirmed.
  bool cancel();
  // Records the result. Call it before the release, or the next holder finds the run interrupted.
  void finish(const LeaseGuard&, int exit_code);

  const OnceResult& result() const noexcept { return result_; }

 private:
  Result<RecordReply> swap(const RecordRequest&, const Limits& retries);
  bool is_due(const Limits& retries);
  Limits few_retries() const { return {deadline_in(2 * op_timeout_), {}}; }
  bool conclude(OnceOutcome, std::string_view text, std::error_code = {});
  bool not_started(const Error&);

  const std::shared_ptr<Core> core_;
  const std::string key_, label_;
  const OnceOptions options_;
  const Millis op_timeout_;
  Period period_;
  RecordReply found_;             // by the latest read
  std::optional<StoredRun> run_;  // that record, and after begin() this call's
  std::string started_;           // the record that begin() may have written
  Deadline begun_{};
  OnceResult result_;
};

}  // namespace detail
}  // namespace redlease::inline v0
