#include "redlease/detail/backend/backend.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {

namespace {

// A release that fails faster than this has hardly delayed its caller. Only a slower failure makes is_silent() true, so
// that destructors stop waiting for that server.
constexpr Millis slow_failure{20};

}  // namespace

Error named(std::string_view verb, std::string_view key, Error error) {
  error.detail = fmt::format("{} {}: {}", verb, in_quotes(key), error.detail);
  return error;
}

Error not_sent(std::string_view server, bool stopped) {
  if (stopped) return {Errc::cancelled, fmt::format("a stop was requested before anything was sent to {}", server)};
  return {Errc::timed_out, fmt::format("the timeout had passed before anything was sent to {}", server)};
}

Error stale_fence(std::string_view server, FencingToken highest) {
  return {.code = Errc::lost,
          .detail = fmt::format(
              "{} has seen the higher fence {} for this value, so the lease has passed to a later holder, and "
              "this request was refused. Stop the work",
              server, to_integer(highest)),
          .highest_fence = highest,
          .needs_new_lease = true};
}

bool Backend::is_silent(std::string_view key) {
  loop_.assert_locked();
  if (silent_servers_.empty()) return false;
  const auto silent = silent_servers_.find(server_of(key));
  if (silent == silent_servers_.end()) return false;
  if (loop_.now() < silent->second.until && !has_replied_since(key, silent->second.since)) return true;
  silent_servers_.erase(silent);
  return false;
}

// Any slow failure counts, not only a timeout: a server that refuses connections also delays each release, which has to
// wait for the reconnect backoff.
void Backend::on_release_failed(std::string_view key, Deadline begun, Millis timeout) {
  loop_.assert_locked();
  if (loop_.now() < begun + std::min(timeout, slow_failure)) return;
  const Deadline until = loop_.cached_now() + timeout;
  // Destructors do not wait for a server that counts as silent. The entries of the other silent servers are extended
  // too. If two nodes of a cluster are down, the entry of one would otherwise expire while a destructor waits for the
  // other, and destructors would wait for both in turns.
  for (auto& [server, silence] : silent_servers_) {
    if (silence.until > begun) silence.until = std::max(silence.until, until);
  }
  silent_servers_[server_of(key)] = {loop_.cached_now(), until};
}

// These coroutines must not be inline. The tool includes backend.hpp, so g++ would compile a copy there, and
// without optimization that copy needs the FramePool, which the shared library does not export.
Task<Subscribed> Backend::subscribe(Waiter&, const Cancellation&) { co_return Subscribed::refused; }

Task<GuardedReply> Backend::run_guarded(const GuardedRequest&, const Cancellation&, Deadline) {
  co_return GuardedReply{.error = {Errc::unsupported, std::string(why_guarded_calls_unsupported())}};
}

Task<void> Backend::delete_records(std::span<const std::string>, Deadline) { co_return; }

Task<void> Backend::wait_out_break(const Cancellation& cancellation) {
  if (cancellation.deadline != Deadline::max()) co_await loop_.sleep_until(cancellation.deadline, cancellation);
}

Task<Released> Backend::leave(Waiter& waiter, const Cancellation& cancellation) {
  const ReleaseRequest withdrawal{.key = waiter.request.key,
                                  .token = waiter.request.token,
                                  .kind = ReleaseKind::withdraw,
                                  .queue_entry = waiter.in_doubt_requests.queue_entry(),
                                  .in_doubt_requests = &waiter.in_doubt_requests};
  Released left = co_await release(withdrawal, cancellation);
  waiter.in_queue = !nothing_left(left.outcome);
  waiter.mailbox.reset();
  co_return std::move(left);
}

}  // namespace redlease::inline v0::detail
