// One worker's night: at 02:00 get the lease and work, or leave.
#include "invoice_shift.hpp"

#include <thread>

#include "example.hpp"

using namespace std::chrono_literals;

namespace {

ExitCode try_to_work(redlease::Client& redis, const Shift& shift) {
  redlease::LeaseOptions options{.ttl = nightly_ttl, .wait = shift.wait, .label = shift.worker};
  const bool short_job = shift.min_hold > 0ms;
  if (short_job) options.min_hold = shift.min_hold;
  return redis.acquire<redlease::LeaseGuard>(nightly_lease, options)
      .match(
          [&](redlease::LeaseGuard guard) {
            return short_job ? mail_summary(shift, std::move(guard)) : post_invoices(shift, std::move(guard));
          },
          [&](redlease::Busy busy) {
            shift.log((busy.released ? "skips the night: done by " : "skips the night: held by ") + busy.holder);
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

}  // namespace

ExitCode work(const Shift& shift) {
  redlease::Client redis{server_url()};
  while (redlease::LeaseClock::now() < shift.two_oclock + shift.late) std::this_thread::sleep_for(1ms);
  // What is posted stays posted, so whoever lost the lease may simply try again.
  for (int tries = 1;; ++tries) {
    const ExitCode code = try_to_work(redis, shift);
    if (tries == 5 || (code != lost && code != out_of_reach)) return code;
  }
}
