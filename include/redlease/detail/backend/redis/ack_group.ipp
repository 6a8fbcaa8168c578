#include "redlease/detail/backend/redis/ack_group.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/replaced_node.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_ack_connections = 8;
constexpr Millis max_ack_wait{60'000};

Error unconfirmed(std::string_view server) {
  return {Errc::too_few_acks,
          fmt::format("{} has not confirmed in time that it is on as many replicas as ClientOptions::acks asks for",
                      server)};
}

}  // namespace

// The state of one call of AckGroup::wait().
struct AckGroup::Member : ListHook<> {
  Member(Loop& loop, AckedLease& of, Deadline limit) : lease(of), deadline(limit), done(loop) {}
  void finish(std::optional<Error> result) noexcept {
    unlink();
    error = std::move(result);
    done.set();
  }

  AckedLease& lease;
  const Deadline deadline;
  Deadline wait_until{};   // until when this caller wants the server to wait for replicas
  Deadline touched_at{};   // when touch.lua was sent to rewrite the lease, on the clock that measures leases
  std::uint32_t reply{0};  // the number of that script's reply in the pipeline; 0 while the lease is pending
  // Whether the WAIT that covers this lease times out no later than this caller's wait_until. If so, the reply to WAIT
  // should arrive before the caller's deadline.
  bool outlasts_wait{false};
  Signal done;
  std::optional<Error> error;
};

Task<std::optional<Error>> AckGroup::wait(AckedLease& lease, const Cancellation& cancellation) {
  Loop& loop = dialer_.loop();
  const Deadline begun = loop.now();
  const auto time = std::min<LeaseClock::duration>(time_left(cancellation.deadline, begun), max_ack_wait);
  Member self(loop, lease, begun + time);
  self.wait_until = begun + time_for_replicas(time);
  pending_.push_back(self);
  if (std::ranges::all_of(channels_, [](const Channel& each) { return each.task.empty(); })) start_channel();

  // A WAIT blocks its connection, so a lease that arrives just after a slow WAIT was sent would have to wait for that
  // WAIT and then for its own. So if no connection has taken the lease after a short time, a further connection is put
  // to work.
  bool done = co_await self.done.wait(begun + time / 16, cancellation.stop);
  if (!done && self.reply == 0 && !cancellation.stop.stop_requested()) start_channel();
  if (!done) done = co_await self.done.wait(begun + time / 4 * 3, cancellation.stop);
  if (!done && self.outlasts_wait) done = co_await self.done.wait(self.deadline, cancellation.stop);
  if (done) co_return std::move(self.error);
  const bool stopped = cancellation.stop.stop_requested();
  if (stopped || self.outlasts_wait) co_return no_reply(dialer_.server(), stopped);
  co_return unconfirmed(dialer_.server());
}

void AckGroup::start_channel() {
  if (collecting_) return;
  auto idle = std::ranges::find_if(channels_, [](const Channel& each) { return each.task.empty(); });
  if (idle == channels_.end()) {
    if (channels_.size() >= max_ack_connections) return;
    idle = channels_.emplace(idle, dialer_);
  }
  idle->task.spawn(serve(idle->link));
}

Task<void> AckGroup::serve(Link& link) {
  Signal next_turn(link.loop());
  collecting_ = true;
  co_await next_turn.wait(Deadline::min());
  collecting_ = false;
  while (!pending_.empty()) co_await commit(link);
}

// Confirms all pending leases with one WAIT. The WAIT gets the timeout of the caller with the most time, and the other
// callers stop waiting when their own time is up. Using the shortest timeout and repeating the WAIT would fail with
// slow replicas: each round writes the leases again, so the replicas would never catch up.
Task<void> AckGroup::commit(Link& link) {
  Loop& loop = link.loop();
  Members untouched;
  Members touched;
  Deadline wait_until = Deadline::min();
  Deadline deadline = Deadline::min();
  while (Member* const member = pending_.front()) {
    wait_until = std::max(wait_until, member->wait_until);
    deadline = std::max(deadline, member->deadline);
    member->reply = 1;  // marks the lease as taken; the real number is set when the request is encoded
    untouched.push_back(*member);
  }
  untouched.for_each([&](Member& member) { member.outlasts_wait = member.wait_until == wait_until; });

  std::uint32_t wait_reply = 0;
  // WAIT counts only what its own connection has written, so each lease's expiry is written again.
  const auto encode = [&](Encoder& out) {
    out.connection.missing_scripts |=
        Scripts::exclusive_touch.bit() | Scripts::shares_touch.bit() | Scripts::touch_record.bit();
    untouched.for_each([&](Member& member) {
      out.asking = member.lease.asking;
      encode_touch(out, member.lease.key, member.lease.token);
      member.reply = out.replies;
      member.touched_at = clock_.now();
    });
    encode_wait(out, acks_, time_left(wait_until, loop.now()));
    wait_reply = out.replies;
    // WAIT replies with a bare number, so a stray reply, such as one that a proxy has added, could be mistaken for it.
    // A script is therefore sent after WAIT. Its reply repeats a request ID, which proves that no stray reply has come
    // before it.
    out.asking = false;
    out.by_text = true;
    out.script(Scripts::time, 0, {});
  };
  std::uint32_t replies = 0;
  Reply acknowledged;
  bool demoted = false;
  bool any_missing = false;
  std::optional<Redirection> redirection;
  const auto on_reply = [&](const Reply& reply) {
    ++replies;
    if (replies == wait_reply) acknowledged = reply;
    demoted = demoted || is_from_replica(error_text_of(reply));
    if (!redirection) redirection = redirection_in(error_text_of(reply));
    Member* const member = untouched.front();
    if (member == nullptr || member->reply != replies) return;
    touched.push_back(*member);
    on_touched(*member, reply);
    any_missing = any_missing || (member->error && member->error->code == Errc::too_few_acks);
  };
  const Cancellation cancellation{deadline, {}};
  const Response response = co_await link.call(encode, Link::Priority::release, cancellation, on_reply);

  Connection* const connection = link.find(response.connection);
  if (demoted && connection != nullptr) connection->on_demoted();
  // If a lease was missing, this connection may lead to a server that is no longer the primary. It is closed, so that
  // the next WAIT uses a new connection.
  if (any_missing) link.disconnect();
  if (redirection) look_for_successor(link, response.connection, *redirection);
  std::optional<Error> error = response.has_reply() ? too_few_acks(acknowledged, acks_, link.server()) : response.error;
  // The last reply should come from the script that was sent after WAIT, and its request ID proves that each reply was
  // matched to the right command. If the last reply is an error, it has no ID, and that proof is missing. The error
  // might really be the reply to WAIT, and a stray reply before it might have been mistaken for the confirmation. So
  // the leases then count as unconfirmed.
  if (!error && response.reply.is_error()) error = too_few_acks(response.reply, acks_, link.server());
  while (Member* const member = untouched.front()) member->finish(response.error);
  while (Member* const member = touched.front()) member->finish(error);
}

void AckGroup::on_touched(Member& member, const Reply& reply) const {
  const std::string& server = dialer_.server();
  if (const std::string_view text = error_text_of(reply); !text.empty()) {
    Error error{script_refusal_in(reply) ? classify_refusal(text) : classify(text).code,
                fmt::format("{} answered {}", server, text)};
    // MOVED and ASK mean that the lease's slot has moved since the grant. NOSCRIPT has the same cause: the earlier
    // request that carried the script's text got MOVED or ASK, so the server never cached the script. All three errors
    // are temporary.
    const std::string_view word = reply.first_word();
    if (word == "MOVED" || word == "ASK" || word == "NOSCRIPT") {
      member.finish(Error{Errc::not_ready, error.detail});
    } else {
      member.finish(advised(std::move(error), text));
    }
    return;
  }
  // The connection may lead to another server than the one that granted the lease, after a failover or a restart.
  std::int64_t remaining_ms = 0;
  if (!matches(reply, "touched", remaining_ms) ||
      !has_its_ttl(remaining_ms, member.lease.ttl, clock_.now() - member.lease.counted_from)) {
    member.finish(Error{Errc::too_few_acks,
                        fmt::format("{} no longer has it as it was stored, perhaps after a failover", server)});
    return;
  }
  member.lease.counted_from = proven_start(member.lease, remaining_ms, member.touched_at);
}

}  // namespace redlease::inline v0::detail
