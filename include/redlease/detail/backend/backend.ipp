#include "redlease/detail/backend/backend.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis slow_failure{20};

}  // namespace

Error named(std::string_view verb, std::string_view key, Error error) {
  error.detail = fmt::format("{} {}: {}", verb, in_quotes(key), error.detail);
  return error;
}

Error not_sent(std::string_view server, bool stopped) {
  if (stopped) return {Errc::cancelled, fmt::format("a stop was requested before anything was sent to {}", server)};
  return {Errc::timed_out, fmt::format("the limit had passed before anything was sent to {}", server)};
}

Task<Released> Backend::release_within(const ReleaseRequest& request, Millis op_timeout, bool may_defer) {
  const auto silent = silent_servers_.empty() ? silent_servers_.end() : silent_servers_.find(server_of(request.key));
  if (silent != silent_servers_.end()) {
    if (loop_.now() >= silent->second.until || has_replied_since(request.key, silent->second.since)) {
      silent_servers_.erase(silent);
    } else if (may_defer) {
      const Error error{
          Errc::timed_out,
          fmt::format("{} has just not answered another release. This one is sent in the background", server_)};
      co_return Released{.error = named("release", request.key, error)};
    }
  }
  const Deadline begun = loop_.cached_now();
  const Limits limits{begun + op_timeout, {}};
  Released released = co_await release(request, limits);
  // A server that refuses connections delays each release too, by the reconnect backoff.
  if (!nothing_left(released.outcome) && loop_.now() >= begun + std::min(op_timeout, slow_failure))
    silent_servers_[server_of(request.key)] = {loop_.cached_now(), loop_.cached_now() + op_timeout};
  co_return std::move(released);
}

Task<Released> Backend::leave(Waiter& waiter, const Limits& limits) {
  const ReleaseRequest withdrawal{waiter.request.key,       waiter.request.token, ReleaseKind::withdraw, {},
                                  waiter.doubt.queue_entry, &waiter.doubt};
  Released left = co_await release(withdrawal, limits);
  waiter.in_queue = !nothing_left(left.outcome);
  waiter.mailbox.reset();
  co_return std::move(left);
}

}  // namespace redlease::inline v0::detail
