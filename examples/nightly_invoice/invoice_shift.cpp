// What one worker does in one night: at 02:00 it tries to get the lease, and then does the work or skips it.
#include "invoice_shift.hpp"

#include <thread>

#include "example.hpp"

using namespace std::chrono_literals;

namespace {

redlease::LeaseOptions lease_options(const Shift& shift) {
  return {.ttl = nightly_ttl, .wait = shift.wait, .label = shift.worker};
}

ExitCode try_to_post(redlease::Client& redis, const Shift& shift) {
  return redis.try_acquire(nightly_lease, lease_options(shift))
      .match([&](redlease::LeaseGuard guard) { return post_invoices(shift, std::move(guard)); },
             [&](redlease::Busy busy) {
               shift.log("skips the night: held by " + busy.holder);
               return skipped;
             },
             [&](redlease::Unknown unknown) {
               shift.log("does not know: " + unknown.error.detail);
               return out_of_reach;
             },
             [&](redlease::Unavailable unavailable) {
               shift.log("can not: " + unavailable.error.detail);
               return out_of_reach;
             });
}

// A lease alone would not prevent a second mail, because a late worker would find the lease free again. run_once() also
// records on the server that tonight's mail has been sent.
ExitCode mail_once(const redlease::Client& redis, const Shift& shift) {
  const redlease::OnceOptions tonight{.period_id = "night-" + std::to_string(shift.night)};
  const auto mail = [&](const redlease::LeaseGuard& lease) {
    mail_summary(shift, lease);
    return 0;
  };
  const auto result = redlease::run_once(redis, summary_job, tonight, lease_options(shift), mail);
  if (result.outcome == redlease::OnceOutcome::succeeded) return finished;
  if (result.outcome == redlease::OnceOutcome::succeeded_earlier) {
    shift.log("skips the night: run_once says that " + result.last_run.value().label + " has done it");
    return skipped;
  }
  shift.log(result.message);
  return out_of_reach;
}

}  // namespace

ExitCode work(const Shift& shift) {
  redlease::Client redis{server_url()};
  while (redlease::LeaseClock::now() < shift.two_oclock + shift.late) std::this_thread::sleep_for(1ms);
  if (shift.mails_summary) return mail_once(redis, shift);
  // A new attempt continues after the last posted invoice, so a worker that has lost the lease can simply try again.
  for (int tries = 1;; ++tries) {
    const ExitCode code = try_to_post(redis, shift);
    if (tries == 5 || (code != lost && code != out_of_reach)) return code;
  }
}
