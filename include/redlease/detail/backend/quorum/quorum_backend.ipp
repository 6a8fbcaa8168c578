#include "redlease/detail/backend/quorum/quorum_backend.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>

#include "redlease/detail/backend/quorum/main_holder.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"

namespace redlease::inline v0::detail {
namespace {

template <class T>
Ballot::Vote vote_of_result(const Result<T>& result, Error& why) {
  if (result.has_value()) return Ballot::Vote::yes;
  why = result.error();
  return why.code == Errc::unknown_outcome ? Ballot::Vote::unknown : Ballot::Vote::unavailable;
}

// Merges the replies of the servers at which a lease is held. The lease becomes free once the key has expired at
// `needed` of these servers.
LeaseInfo merge_held_inspections(const std::vector<const LeaseInfo*>& held, std::size_t needed) {
  const auto same = [](const LeaseInfo& one, const LeaseInfo& other) {
    const LeaseInfo::Holder& first = one.holders.front();
    const LeaseInfo::Holder& second = other.holders.front();
    return first.holder == second.holder && first.label == second.label;
  };
  LeaseInfo info = main_holder(held, needed, same);

  // A few servers may store a higher fence than the holder has. That happens if another client's failed attempt has
  // raised the fence at a server, because the server keeps that fence when the holder's renewal recreates the key. So
  // we report the most frequent fence, and the lowest one in a tie.
  std::map<FencingToken, std::size_t> fences;
  for (const LeaseInfo* one : held) {
    if (same(*one, info)) ++fences[one->fence];
  }
  const auto fewer = [](const auto& one, const auto& other) { return one.second < other.second; };
  const FencingToken fence = std::ranges::max_element(fences, fewer)->first;

  // A server that got the lease late underestimates how long it has been held, so we report the longest time.
  LeaseInfo::Holder& holder = info.holders.front();
  for (const LeaseInfo* one : held) {
    if (same(*one, info) && one->fence == fence)
      holder.held_for = std::max(holder.held_for, one->holders.front().held_for);
  }
  holder.remaining = info.remaining;
  if (holder.held_for) holder.fence = fence;
  info.fence = fence;
  return info;
}

// Merges the servers' replies to inspect() into one. A majority must have replied. The lease is reported as free only
// if a majority says so, since nobody could acquire it otherwise.
LeaseInfo merge_inspections(const std::vector<Result<LeaseInfo>>& each) {
  const std::size_t majority = majority_of(each.size());
  std::vector<const LeaseInfo*> known;
  std::vector<const LeaseInfo*> held;
  for (const Result<LeaseInfo>& one : each) {
    if (!one.has_value()) continue;
    known.push_back(&one.value());
    if (one.value().held) held.push_back(&one.value());
  }
  const std::size_t free = known.size() - held.size();
  if (free < majority) return merge_held_inspections(held, majority - free);

  // The last holder's fence is the highest one that a majority has reached. A minority may store higher fences, from
  // attempts that failed.
  std::ranges::sort(known, std::greater<>(), [](const LeaseInfo* one) { return one->fence; });
  LeaseInfo info;
  info.fence = known[majority - 1]->fence;
  for (const LeaseInfo* one : known) {
    if (one->fence == info.fence && one->last_holder) info.last_holder = one->last_holder;
  }
  return info;
}

}  // namespace

QuorumBackend::QuorumBackend(Loop& loop, std::shared_ptr<Quorum> quorum, const NodeConfig& config,
                             std::string_view name)
    : Backend(loop, name),
      quorum_(std::move(quorum)),
      nodes_(quorum_->nodes),
      grants_(quorum_->grants),
      retention_(config.retention),
      servers_(loop, nodes_, config),
      queues_(servers_) {
  for (std::size_t i = 0; i < nodes_.size(); ++i) deferred_.emplace_back(*this, i);
}

std::optional<Error> QuorumBackend::reason_not_to_send(const Cancellation& cancellation, Millis ttl) const {
  const bool stopped = cancellation.stop.stop_requested();
  if (stopped || loop().cached_now() >= cancellation.deadline) return not_sent(server(), stopped);
  const Millis quarantine = nodes_.quarantine();
  if (quarantine == Millis(0) || ttl <= quarantine) return std::nullopt;
  return Error{
      Errc::unsupported,
      fmt::format(
          "the lease would last {} ms, longer than ClientOptions::quarantine ({} ms), so a server that restarts could "
          "grant it again. Choose a shorter ttl and min_hold, or a longer quarantine on all clients; nothing was sent",
          ttl.count(), quarantine.count())};
}

std::string_view QuorumBackend::why_unsupported(Share::Kind kind) const noexcept {
  switch (kind) {
    case Share::Kind::semaphore:
      return "a semaphore by majority admits too many: with 3 servers and a limit of 2, three holders can each have 2 "
             "servers. Use a server, Sentinel or Cluster, or one exclusive lease per slot";
    case Share::Kind::reader:
      return "a quorum has no queue, so readers could keep a writer out for ever. Use a server, Sentinel or Cluster";
    case Share::Kind::exclusive: break;
  }
  return {};
}

Task<void> QuorumBackend::vote(VoteCount& votes, Link::Priority priority, FanOut::Encode encode, VoteCount::Judge judge,
                               VoteCount::Until until, const Cancellation& cancellation) {
  co_await servers_.connect(cancellation);
  FanOut requests(servers_, {.priority = priority}, cancellation);
  requests.send_all(encode);
  co_await votes.count(requests, judge, until);
}

Task<QuorumBackend::Inspection> QuorumBackend::inspect_each(std::string_view key, const Cancellation& cancellation,
                                                            VoteCount::Until until) {
  std::vector<Result<LeaseInfo>> each;
  each.reserve(nodes_.size());
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    each.emplace_back(Error{Errc::timed_out, fmt::format("{} did not reply in time", nodes_.server(i))});
  const auto encode = [&](Encoder& out, std::size_t) { encode_inspect(out, key); };
  const auto judge = [&](FanOut::Result& result, Error& why) {
    each[result.index] = decode_inspect(result);
    return vote_of_result(each[result.index], why);
  };
  VoteCount votes(servers_);
  co_await vote(votes, Link::Priority::acquire, encode, judge, until, cancellation);
  Inspection inspection{std::move(each), std::nullopt};
  if (votes.ballot().count(Ballot::Vote::yes) < votes.ballot().majority()) inspection.error = votes.error("answered");
  co_return std::move(inspection);
}

// The scope makes no difference, because a quorum's servers have no queue.
Task<Result<LeaseInfo>> QuorumBackend::inspect(std::string_view key, InspectScope, const Cancellation& cancellation) {
  if (auto error = reason_not_to_send(cancellation)) co_return named("inspect", key, *std::move(error));
  const Inspection inspection = co_await inspect_each(key, cancellation, VoteCount::Until::all_but_stragglers);
  if (inspection.error) co_return named("inspect", key, *inspection.error);
  co_return merge_inspections(inspection.each);
}

Task<Result<bool>> QuorumBackend::break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode mode,
                                              const Cancellation& cancellation) {
  if (auto error = reason_not_to_send(cancellation)) co_return named("break", key, *std::move(error));
  if (only) {
    const Error error{
        Errc::unsupported,
        "a quorum's servers may know one grant by different fences; nothing was sent. Leave the fence out"};
    co_return named("break", key, error);
  }
  // A break carries its deadline on each server's clock, and a server refuses it if our estimate of that is too early.
  std::optional<Error> no_majority = co_await read_clocks(cancellation, VoteCount::Until::all_but_stragglers);
  if (no_majority) co_return named("break", key, *std::move(no_majority));
  bool removed = false;
  const auto encode = [&](Encoder& out, std::size_t) {
    encode_quorum_break(out, retention_, key, mode, cancellation.deadline);
  };
  const auto judge = [&](FanOut::Result& result, Error& why) {
    const Result<bool> broken = decode_break(result);
    removed = removed || (broken.has_value() && broken.value());
    return vote_of_result(broken, why);
  };
  VoteCount votes(servers_);
  co_await vote(votes, Link::Priority::release, encode, judge, VoteCount::Until::all_but_stragglers, cancellation);
  if (votes.ballot().has_majority()) co_return Result<bool>(removed);
  if (votes.ballot().count(Ballot::Vote::unknown) > 0) co_await wait_out_break(cancellation);
  co_return named("break", key, undecided(votes.ballot(), votes.error("did it")));
}

Task<Result<Unit>> QuorumBackend::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                             const Cancellation& cancellation) {
  if (auto error = reason_not_to_send(cancellation)) co_return named("write", key, *std::move(error));
  FencingToken highest = fence;
  const WriteId id = next_write_id();
  const auto encode = [&](Encoder& out, std::size_t) { encode_fenced_set(out, key, value, fence, id); };
  const auto judge = [&](FanOut::Result& result, Error& why) {
    const Result<Unit> written = decode_fenced_set(result);
    if (written.has_value() || written.error().code != Errc::lost) return vote_of_result(written, why);
    highest = std::max(highest, written.error().highest_fence);
    return Ballot::Vote::no;
  };
  VoteCount votes(servers_);
  co_await vote(votes, Link::Priority::release, encode, judge, VoteCount::Until::majority, cancellation);
  if (votes.ballot().has_majority()) co_return Unit{};
  if (votes.ballot().refused()) co_return named("write", key, stale_fence(server(), highest));
  co_return named("write", key, undecided(votes.ballot(), votes.error("wrote it")));
}

Task<Result<std::optional<std::string>>> QuorumBackend::fenced_get(std::string_view key, std::optional<FencingToken>,
                                                                   const Cancellation&) {
  const Error error{Errc::unsupported,
                    "a quorum's servers may have different values that were written with one fence; nothing was sent"};
  co_return named("fenced_get", key, error);
}

Task<Result<RecordReply>> QuorumBackend::swap_record(const RecordRequest&, const Cancellation&) {
  co_return Error{Errc::unsupported, std::string(why_records_unsupported())};
}

Task<Result<Unit>> QuorumBackend::ping(const Cancellation& cancellation) {
  if (auto error = reason_not_to_send(cancellation)) co_return *std::move(error);
  std::optional<Error> no_majority = co_await read_clocks(cancellation, VoteCount::Until::majority);
  if (no_majority) co_return *std::move(no_majority);
  co_return Unit{};
}

Task<std::optional<Error>> QuorumBackend::read_clocks(const Cancellation& cancellation, VoteCount::Until until) {
  // This script touches no key, because the user's ACL rule might forbid any key that we chose.
  const auto encode = [](Encoder& out, std::size_t) { out.script(Scripts::time, /*keys=*/0, {}); };
  const auto judge = [](FanOut::Result& result, Error& why) {
    if (std::int64_t now_us = 0; matches(result.reply, "time", now_us))
      result.node->on_server_time(result, to_server_time(now_us));
    why = std::move(result.error);
    return result.has_reply() ? Ballot::Vote::yes : Ballot::Vote::unavailable;
  };
  VoteCount votes(servers_);
  co_await vote(votes, Link::Priority::release, encode, judge, until, cancellation);
  if (votes.ballot().has_majority()) co_return std::nullopt;
  co_return votes.error("answered");
}

}  // namespace redlease::inline v0::detail
