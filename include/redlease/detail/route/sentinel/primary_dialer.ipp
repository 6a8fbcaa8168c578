#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/sentinel/sentinels.hpp"

namespace redlease::inline v0::detail {

Task<Opened> PrimaryDialer::open(const Cancellation& cancellation) {
  std::optional<Error> refusal;  // of an earlier attempt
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
      // The attempt was ended by a failover.
      if (error->code == Errc::cancelled && !cancellation.stop.stop_requested()) error->code = Errc::timed_out;
      // The last attempt may have had almost no time, and then its timeout explains nothing.
      if (error->code == Errc::timed_out && refusal) error = std::move(refusal);
      error->detail += fmt::format(" (the primary of {})", server());
      co_return *std::move(error);
    }
    (void)backoff_.schedule(loop());  // only now: times that nobody uses would push the next one ever further away
    refusal = error->code == Errc::not_ready ? std::move(error) : std::nullopt;
    begin_step("the server that the sentinels name is not ready, or cannot be reached");
    co_await loop().sleep_until(next, attempt.cancellation());  // the news of a failover ends the backoff
  }
}

}  // namespace redlease::inline v0::detail
