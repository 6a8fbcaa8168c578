// This file implements PrimaryDialer from sentinels.hpp, which connects to the primary that the sentinels name.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/sentinel/sentinels.hpp"

namespace redlease::inline v0::detail {

Task<Opened> PrimaryDialer::open(const Cancellation& cancellation) {
  std::optional<Error> refusal;  // the previous attempt's error, if the server was not ready
  for (;;) {
    begin_step("no sentinel has named the primary");
    const Result<Primary> found = co_await sentinels_->primary(loop(), cancellation);
    if (!found.has_value()) co_return found.error();
    const Primary& primary = found.value();

    const Deadline begun = loop().now();
    const UntilReplaced attempt(cancellation, primary.given_up);
    Opened opened = co_await dial(primary.endpoint, attempt.cancellation());
    std::optional<Error> error;
    if (opened.has_value()) {
      error = co_await sentinels_->verify(primary, *opened.value(), attempt.cancellation());
    } else {
      error = opened.error();
    }
    if (!error) {
      opened.value()->set_primary(primary.given_up);
      co_return std::move(opened);
    }

    sentinels_->on_failure(primary, *error, loop().now());
    const Deadline next = std::max(backoff_.next_start(loop()), begun + ReconnectBackoff::min_delay);
    if (is_final(error->code) || cancellation.stop.stop_requested() || next >= cancellation.deadline) {
      // If it was a failover that cancelled the attempt, the caller has requested no stop and has simply run out of
      // time. So the error becomes `timed_out`.
      if (error->code == Errc::cancelled && !cancellation.stop.stop_requested()) error->code = Errc::timed_out;
      // The last attempt may have timed out only because it had almost no time left. The previous attempt's error says
      // more, so that one is reported.
      if (error->code == Errc::timed_out && refusal) error = std::move(refusal);
      error->detail += fmt::format(" (the primary of {})", server());
      co_return *std::move(error);
    }
    // All connections of this dialer share one backoff, in which schedule() reserves a start time. It is called only
    // now that another attempt is certain, because unused reservations would push later attempts ever further away.
    (void)backoff_.schedule(loop());
    refusal = error->code == Errc::not_ready ? std::move(error) : std::nullopt;
    begin_step("the server that the sentinels name is not ready, or cannot be reached");
    co_await loop().sleep_until(next, attempt.cancellation());  // the news of a failover ends the backoff
  }
}

}  // namespace redlease::inline v0::detail
