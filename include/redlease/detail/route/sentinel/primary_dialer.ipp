// This file implements PrimaryDialer from sentinels.hpp, which connects to the primary that the sentinels name.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/sentinel/sentinels.hpp"

namespace redlease::inline v0::detail {

// After a failover or a restart, the sentinels must often be asked again before the server is accepted. All Clients
// connect at that time, so a connection that was slow to open is checked again, for as long as a new one would take.
Task<std::optional<Error>> PrimaryDialer::verify(const Primary& primary, Connection& connection,
                                                 const Cancellation& cancellation) {
  const HandshakeStep step = handshake_step(connection, cancellation);
  std::optional<Error> error = co_await sentinels_->verify(primary, connection, step.limit);
  const LeaseClock::duration took = loop().now() - connection.address().accepted_at;
  const Deadline until = std::min(loop().now() + took, step.limit.deadline);
  while (error && error->code == Errc::not_ready && loop().now() + ReconnectBackoff::min_delay < until) {
    sentinels_->on_failure(primary, *error, loop().now());
    co_await loop().sleep_until(loop().now() + ReconnectBackoff::min_delay, step.limit);
    std::optional<Error> again = co_await sentinels_->verify(primary, connection, step.limit);
    if (again && again->code == Errc::timed_out) break;  // the refusal says more
    error = std::move(again);
  }
  co_return error;
}

Task<Opened> PrimaryDialer::connect_to(const Primary& primary, const Cancellation& cancellation) {
  Opened opened = co_await dial(primary.endpoint, cancellation);
  if (!opened.has_value()) co_return std::move(opened);
  std::optional<Error> error = co_await verify(primary, *opened.value(), cancellation);
  if (error) co_return *std::move(error);
  opened.value()->set_primary(primary.given_up);
  co_return std::move(opened);
}

Task<Opened> PrimaryDialer::connect_in_turn(const Primary& primary, const Cancellation& cancellation) {
  if (endpoint().kind != ServerConfig::Kind::tls) co_return co_await connect_to(primary, cancellation);
  HandshakeTurns& turns = sentinels_->handshake_turns();
  while (!turns.try_take(loop().now())) {
    begin_step("the handshake of another connection has not ended. Does the server hang, or is it overloaded?");
    co_await loop().sleep_until(loop().now() + HandshakeTurns::interval, cancellation);
    if (!loop().expired(cancellation)) continue;
    // This is no `timed_out`, because our own wait shows neither that the server is gone nor that it needs more time.
    co_return Error{Errc::not_ready,
                    fmt::format("no connection to {} in time; nothing was sent: {}", primary.endpoint.display, step())};
  }
  TaskGroup extension;
  extension.spawn(extend_turn());
  Opened opened = co_await connect_to(primary, cancellation);
  if (opened.has_value()) turns.on_success();
  turns.end();
  co_return std::move(opened);
}

Task<void> PrimaryDialer::extend_turn() {
  for (;;) {
    co_await loop().sleep_until(loop().now() + HandshakeTurns::interval);
    if (is_shaking_hands()) sentinels_->handshake_turns().extend(loop().now());
  }
}

Task<Opened> PrimaryDialer::open(const Cancellation& cancellation) {
  std::optional<Error> refusal;  // the previous attempt's error, if the server was not ready
  for (;;) {
    begin_step("the sentinels have not named the primary, or are replacing it");
    const Result<Primary> found = co_await sentinels_->primary(loop(), cancellation);
    if (!found.has_value()) co_return found.error();
    const Primary& primary = found.value();

    const Deadline begun = loop().now();
    const UntilReplaced attempt(cancellation, primary.given_up);
    Opened opened = co_await connect_in_turn(primary, attempt.cancellation());
    if (opened.has_value()) co_return std::move(opened);

    std::optional<Error> error = opened.error();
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
