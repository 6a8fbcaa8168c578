#include "wait.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include "../base/helper_names.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

// How long a waiter that gives up waits for the reply to leave(). A stop request must take effect within 50 ms, even on
// a slow link.
LeaseClock::duration farewell(LeaseClock::duration round_trip, bool stopped) noexcept {
  return stopped ? std::min<LeaseClock::duration>(Millis(25) + round_trip, Millis(40)) : Millis(25) + 2 * round_trip;
}

}  // namespace

bool detail::may_pass(const Error& error) noexcept {
  for (const Errc final : {Errc::denied, Errc::not_a_lease, Errc::unsupported, Errc::server_error, Errc::tls_failed}) {
    if (error.code == final) return false;
  }
  return true;
}

Wait::Wait(AcquireSpec spec, Millis limit, std::stop_token stop)
    : spec_(std::move(spec)),
      stop_(std::move(stop)),
      begun_(now()),
      give_up_(deadline_after(begun_, limit)),
      session_(spec_.core->store->wait_session(spec_.request())),
      plan_(terms()) {
  spec_.core->tell(&Observer::waiting, {.key = spec_.key.str()});
}

Wait::~Wait() {
  spec_.core->tell(&Observer::waited, {.key = spec_.key.str(), .elapsed = now() - begun_, .attempts = attempts_});
}

WaitPlan::Terms Wait::terms() const noexcept {
  return {.start = begun_,
          .give_up = give_up_,
          .ttl = spec_.ttl,
          .margin = spec_.core->margin(spec_.ttl),
          .drift = spec_.core->drift,
          .queue = session_->has_queue(),
          .inbox = session_->has_inbox(),
          .seed = std::hash<std::string_view>{}(session_->token().str())};
}

AcquireResult Wait::run() try {
  while (!stop_.stop_requested()) {
    plan_.saw_round_trip(session_->round_trip());
    const WaitPlan::Next next = plan_.next(now());
    std::optional<AcquireResult> result;
    switch (next.step) {
      case WaitPlan::Step::ask: result = ask(next.how); break;
      case WaitPlan::Step::subscribe: subscribe(next.until); break;
      case WaitPlan::Step::listen: result = listen(next.until); break;
      case WaitPlan::Step::give_up: return end(false);
    }
    if (result) return *std::move(result);
  }
  return end(true);
} catch (...) {
  // Out of memory or threads: a request may have been sent.
  LeaseMaker::clean_up(spec_, session_->token(), {Deadline::max(), session_->queue_entry()}, begun_);
  throw;
}

std::optional<AcquireResult> Wait::ask(Ask how) {
  const Deadline begun = now();
  // The first request always gets its full op_timeout; later ones end with the wait.
  const LeaseClock::duration whole = spec_.op_timeout;
  const auto limit = attempts_ == 0 ? whole : std::min(whole, give_up_ - begun);
  if (limit <= LeaseClock::duration::zero()) return end(false);  // woken too late for another request
  ++attempts_;
  return saw(session_->ask(how, plan_.lifetime(), {deadline_in(limit), stop_}), begun, limit < whole);
}

std::optional<AcquireResult> Wait::saw(WaitSession::Answer answer, Deadline begun, bool cut_short) {
  doubt_.reset();
  if (const auto* grant = std::get_if<Granted>(&answer)) return granted(*grant, begun);
  if (auto* queued = std::get_if<WaitSession::Queued>(&answer)) {
    tell(&Observer::busy, begun);
    plan_.saw_queued(now(), queued->place);
    last_.emplace(std::move(queued->busy));
  } else if (auto* busy = std::get_if<Busy>(&answer)) {
    tell(&Observer::busy, begun);
    plan_.saw_busy(now(), busy->remaining);
    last_.emplace(std::move(*busy));
  } else if (auto* in_doubt = std::get_if<WaitSession::InDoubt>(&answer)) {
    tell(&Observer::unknown, begun, &in_doubt->error);
    plan_.saw_trouble(now());
    doubt_.emplace(std::move(in_doubt->error));
  } else {
    auto& error = std::get<Error>(answer);
    tell(&Observer::unavailable, begun, &error);
    plan_.saw_trouble(now());
    const bool final = !may_pass(error);
    // If the wait ended before this try was sent, its error says nothing about the lease.
    const bool not_begun = error.code == Errc::timed_out || error.code == Errc::too_many_connections;
    if (!(cut_short && last_ && not_begun)) last_.emplace(Unavailable{std::move(error)});
    if (final) return end(false);
  }
  return std::nullopt;
}

void Wait::subscribe(Deadline until) {
  const auto limit = std::min<LeaseClock::duration>(spec_.op_timeout, until - now());
  switch (session_->subscribe({deadline_in(limit), stop_})) {
    case WaitSession::Subscribed::yes: return plan_.saw_inbox(now());
    case WaitSession::Subscribed::no: return plan_.saw_no_inbox(now());
    case WaitSession::Subscribed::refused: return plan_.saw_inbox_refused(now());
  }
}

std::optional<AcquireResult> Wait::listen(Deadline until) {
  auto left = until - now();
  // In slices, since a test may move the clock.
  if (&clock() != &Clock::real()) left = std::min<LeaseClock::duration>(left, Millis(5));
  const WaitSession::Heard heard = session_->listen({deadline_in(left), stop_});
  const Deadline at = now();
  if (const auto* silence = std::get_if<WaitSession::Silence>(&heard)) {
    if (*silence == WaitSession::Silence::inbox_lost) plan_.saw_no_inbox(at);
    return std::nullopt;
  }
  const auto& grant = std::get<WaitSession::Grant>(heard);
  if (grant.fence == FencingToken{}) {
    plan_.saw_hint(at);
    return std::nullopt;
  }
  const std::optional<Deadline> from = plan_.saw_grant(at, grant.server_time);
  if (!from) return std::nullopt;
  return granted({grant.fence, *from}, at);
}

AcquireResult Wait::granted(const Granted& grant, Deadline begun) {
  return LeaseMaker::hold(spec_, session_->token(), grant, begun, {deadline_in(give_up_ - now()), stop_},
                          {session_->refused_after(), session_->queue_entry()}, last_.has_value());
}

// Leaves the queue and returns the latest known result.
AcquireResult Wait::end(bool stopped) {
  const OwnerToken& token = session_->token();
  const Deadline begun = LeaseClock::now();
  // An unanswered request may have got a queue entry, or the lease, after the latest reply.
  if (!doubt_ && (plan_.in_queue() || session_->refused_after() != Deadline::min())) {
    const auto limit = std::min<LeaseClock::duration>(spec_.op_timeout, farewell(session_->round_trip(), stopped));
    Released left = session_->leave({deadline_in(limit), {}});
    if (!nothing_left(left.outcome)) {
      left.error.detail = fmt::format(
          "acquire {}: the wait is over, but the lease may still be granted, since what the wait left at the server "
          "could not be withdrawn: {}",
          in_quotes(spec_.key.str()), left.error.detail);
      doubt_.emplace(std::move(left.error));
    }
  }
  if (doubt_) return LeaseMaker::claim(spec_, token, {session_->doubt(), *std::move(doubt_)});
  LeaseMaker::clean_up(spec_, token, {session_->refused_after(), session_->queue_entry()}, begun);
  if (!stopped) return *std::move(last_);
  return Unavailable{
      {Errc::cancelled, fmt::format("acquire {} at {}: a stop was requested; nothing of it is on the server",
                                    in_quotes(spec_.key.str()), spec_.core->store->server())}};
}

void Wait::tell(void (Observer::*method)(const Event&) noexcept, Deadline begun, const Error* error) const noexcept {
  spec_.core->tell(method, {.key = spec_.key.str(), .elapsed = now() - begun, .error = error});
}

}  // namespace redlease::inline v0
