#include "quorum_batch_executor.hpp"

#include <algorithm>
#include <new>
#include <utility>

#include <fmt/format.h>
#include "../../base/out_of_memory.hpp"
#include "../redis/release_command.hpp"
#include "counted_call.hpp"
#include "renewal_call.hpp"

namespace redlease::inline v0::detail {

using Vote = Ballot::Vote;

bool QuorumBatchExecutor::ready(LeaseClock::duration limit) {
  state_.nodes.look_again();
  lanes_.set_timeout(limit);
  std::size_t ready = 0;
  bool busy = false, connecting = false;
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    ready += lanes_[i].ready(limit, *this) ? 1 : 0;
    busy = busy || lanes_[i].busy();
    connecting = connecting || (lanes_[i].connecting() && !lanes_[i].trouble());
  }
  if (connecting) {
    const Deadline now = LeaseClock::now();
    if (begun_ == Deadline::min()) begun_ = now;
    const Deadline introduced = begun_ + std::min<LeaseClock::duration>(longest_introduction, limit / 4);
    if (now < introduced) {
      look_again_at_ = std::min(look_again_at_, introduced);
      return false;
    }
  }
  // A server that is only busy is waited for. If it were left out, its leases would end there.
  return ready >= majority_of(lanes_.size()) && !busy;
}

void QuorumBatchExecutor::add(const Task& task) {
  make_room(answers_, 2 * (pending_.size() + 1));  // a task may be late and then answered
  if (auto error = task.verb == Verb::release ? std::nullopt : state_.too_long(task.ttl)) {
    answers_.push_back(
        {.ticket = task.ticket, .number = task.number, .said = Said::unavailable, .error = shared_error([&] {
                                                                                    return *std::move(error);
                                                                                  })});
    return;
  }
  const std::uint32_t place = pending_.take();
  Pending& pending = pending_[place];
  try {
    pending.key = task.key;
    pending.token = task.token;
    pending.ttl = task.ttl;
    pending.ticket = task.ticket;
    pending.number = task.number;
    pending.verb = task.verb;
    pending.taken = pending.told = pending.told_late = pending.partial = false;
    pending.late = 0;
    pending.sent = Deadline::max();
    pending.error = nullptr;
    pending.granted_since.clear();
    pending.given_up = deadline_in(task.op_timeout);
    pending.put_back_until = put_back_until(pending.given_up, task.ttl);
    pending.owed = task.verb == Verb::release && !task.min_hold;
    pending.ballot = Ballot(lanes_.size());
    send(task, pending, std::uint64_t{pending.generation} << 32 | place);
    // So few servers could be asked that no answer will decide it.
    if (pending.ballot.decided()) conclude(pending);
    if (pending.ballot.count(Vote::open) == 0) pending_.free(place);
  } catch (...) {
    pending_.free(place);
    throw;
  }
}

void QuorumBatchExecutor::send(const Task& task, Pending& pending, std::uint64_t id) {
  const auto to_all = [&](auto call_for) {
    for (std::size_t i = 0; i < lanes_.size(); ++i) {
      const bool counts = task.verb == Verb::release || !state_.nodes.no_vote(i);
      if (!counts || !lanes_[i].ready(task.op_timeout, *this)) {
        pending.ballot.saw(i, Vote::unavailable);
        if (lanes_[i].connecting() && !lanes_[i].trouble()) pending.partial = true;
        if (pending.owed) state_.owe(i, task.key, task.token);
        continue;
      }
      lanes_[i].add(call_for(i), {.ticket = id,
                                  .op_timeout = task.op_timeout,
                                  .number = static_cast<std::uint32_t>(i),
                                  .kind = static_cast<std::uint8_t>(task.verb)});
    }
  };
  if (task.verb != Verb::release) {
    const Deadline limit = deadline_in(task.op_timeout);
    const QuorumGrants::Grant grant = state_.grants.renewing(task.token, task.ttl);
    state_.grants.asked(task.token, ~0U);
    QuorumRenewCommand command(state_.nodes.retention(), task.key, task.token, task.ttl, grant,
                               task.verb == Verb::adopt);
    to_all([&](std::size_t i) -> const ScriptCall& { return command.at(NotAfter(*lanes_[i].connection(), limit)); });
  } else {
    const QuorumReleaseCommand command(state_.nodes.retention(), task.key, task.token,
                                       state_.grants.take(task.token).until != Deadline(), Waiters::told,
                                       task.min_hold);
    to_all([&](std::size_t) -> const ScriptCall& { return command; });
  }
}

void QuorumBatchExecutor::flush(const Limits& limits) {
  const Deadline at = state_.clock.now();
  for (std::size_t i = 0; i < lanes_.size(); ++i) lanes_[i].flush(at, limits, *this);
}

// The failure of one server is not the whole reason.
Error QuorumBatchExecutor::too_few(const Error& latest, std::size_t servers, std::string_view did) const {
  return {latest.code, fmt::format("{}: {}", too_few_servers(servers, lanes_.size(), did), latest.detail)};
}

void QuorumBatchExecutor::take_attempt(News& news) {
  auto ended = lanes_.attempt();
  if (!ended) return;
  auto& [node, attempt] = *ended;
  news.connect_time = attempt.took;
  news.server = state_.nodes.server(node);
  if (!attempt.error) return;
  std::size_t usable = 0;
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    usable += lanes_[i].connection() != nullptr || (lanes_[i].connecting() && !lanes_[i].trouble()) ? 1 : 0;
  }
  const bool enough = usable >= majority_of(lanes_.size());
  (enough ? news.one_down : news.no_connection) =
      enough ? *std::move(attempt.error) : too_few(*attempt.error, usable, "can be reached");
}

void QuorumBatchExecutor::wait(Deadline until, News& news) {
  take_attempt(news);
  if (answers_.empty() && !news.connect_time) {
    make_room(answers_, 2 * pending_.size());
    lanes_.poll(std::min(until, std::exchange(look_again_at_, Deadline::max())), *this);
    state_.send_owed(lanes_, this);
    withdraw_lost();
    put_back();
    take_attempt(news);
  }
  hand_out(answers_, news);
  news.partial.swap(partial_);
  partial_.clear();
}

// A minority may still have leases that were lost. They are of no use to anybody.
void QuorumBatchExecutor::withdraw_lost() {
  for (const auto& [key, token] : std::exchange(lost_, {})) {
    state_.withdraw(lanes_, key, token, true, ~0U, Waiters::told, this);
  }
}

// A majority has just renewed these leases. So whoever was granted one elsewhere since got no majority.
void QuorumBatchExecutor::put_back() {
  for (const Pending& each : std::exchange(renewed_, {})) {
    if (LeaseClock::now() >= each.put_back_until) continue;
    const QuorumGrants::Grant grant = state_.grants.renewing(each.token, each.ttl);
    if (grant.fence == FencingToken{0}) continue;  // it was given back meanwhile
    QuorumRenewCommand command(state_.nodes.retention(), each.key, each.token, each.ttl, grant,
                               each.verb == Verb::adopt);
    for (const auto& [node, fence] : each.granted_since) {
      const Connection* const connection = lanes_[node].connection();
      if (connection == nullptr) continue;
      (void)send_behind(lanes_, node, command.at(NotAfter(*connection, each.put_back_until), fence), this);
    }
  }
}

QuorumBatchExecutor::Pending* QuorumBatchExecutor::pending(const Pipeline::Request& request) noexcept {
  const auto place = static_cast<std::uint32_t>(request.ticket);
  if (place >= pending_.size() || pending_[place].generation != request.ticket >> 32) return nullptr;
  return &pending_[place];
}

void QuorumBatchExecutor::answered(const Pipeline::Request& request, Connection& connection) {
  lanes_.heard(request);
  Pending* const of = pending(request);
  if (of == nullptr) return;
  of->sent = std::min(of->sent, request.at);
  Error why;
  Vote vote{};
  try {
    ScriptAnswer answer = answer_of(connection, request.at);
    const FencingToken since = of->verb != Verb::release ? granted_since(answer) : FencingToken{0};
    if (since != FencingToken{0}) of->granted_since.emplace_back(request.number, since);
    vote = vote_on(*of, request.number, std::move(answer), connection, why);
  } catch (const std::bad_alloc&) {
    vote = Vote::unknown;
  }
  count(request, vote, why.code ? shared_error([&] { return std::move(why); }) : nullptr);
}

Vote QuorumBatchExecutor::vote_on(Pending& of, std::size_t node, ScriptAnswer&& came, Connection& connection,
                                  Error& why) {
  if (of.verb != Verb::release) {
    learn_time(came, connection);
    return vote_of_renewal(std::move(came), state_.nodes, node, why, of.taken);
  }
  Released released = ReleaseCommand::decode(std::move(came), Leaving::withdraw);
  of.taken = of.taken || released.cause == LossCause::taken;
  why = std::move(released.error);
  return vote_of(released.outcome);
}

// The others may be a majority. If they are not, the Keeper tries again, and then the text is sent.
void QuorumBatchExecutor::again(const Pipeline::Request& request) { count(request, Vote::unavailable, nullptr); }

void QuorumBatchExecutor::lost(const Pipeline::Request& request, const std::shared_ptr<const Error>& error) {
  count(request, Vote::unknown, error);
}

void QuorumBatchExecutor::late(const Pipeline::Request& request, const std::shared_ptr<const Error>& error) {
  Pending* const of = pending(request);
  if (of == nullptr || of->told) return;
  of->error = error;
  ++of->late;
  tell_if_late(*of);
}

// Once all answers that are missing are late.
void QuorumBatchExecutor::tell_if_late(Pending& of) {
  if (of.late == 0 || of.late < of.ballot.count(Vote::open) || std::exchange(of.told_late, true)) return;
  tell(of, Said::late);
}

void QuorumBatchExecutor::count(const Pipeline::Request& request, Vote vote, std::shared_ptr<const Error> error) {
  Pending* const of = pending(request);
  if (of == nullptr) return;
  if (request.late && of->late > 0) --of->late;
  of->ballot.saw(request.number, vote);
  if (of->owed && (vote == Vote::unknown || vote == Vote::unavailable)) state_.owe(request.number, of->key, of->token);
  if (error) of->error = std::move(error);
  if (!of->told) of->ballot.decided() ? conclude(*of) : tell_if_late(*of);
  if (vote == Vote::no) of->partial = true;
  if (of->verb != Verb::release && of->ballot.carried()) {
    try {
      if (!of->granted_since.empty()) renewed_.push_back(*of);
      if (std::exchange(of->partial, false)) partial_.push_back(of->ticket);
    } catch (const std::bad_alloc&) {
      // The next renewal will put it back.
    }
    of->granted_since.clear();
  }
  if (of->ballot.count(Vote::open) == 0) pending_.free(static_cast<std::uint32_t>(request.ticket));
}

void QuorumBatchExecutor::conclude(Pending& of) {
  of.told = true;
  const LossCause cause = of.taken ? LossCause::taken : LossCause::gone;
  if (of.verb == Verb::release) {
    switch (released_by(of.ballot, of.taken).outcome) {
      case ReleaseOutcome::released: return tell(of, Said::done);
      case ReleaseOutcome::not_held: return tell(of, Said::not_ours, cause);
      case ReleaseOutcome::unknown: return tell(of, Said::unknown);
      case ReleaseOutcome::unavailable: return tell(of, Said::unavailable);
    }
  }
  if (of.ballot.carried()) {
    state_.grants.renewed(of.token, of.sent);
    return tell(of, Said::done);
  }
  if (!of.ballot.refused()) return tell(of, of.ballot.may_be_done() ? Said::unknown : Said::unavailable);
  tell(of, Said::not_ours, cause);
  // A later renewal may have kept the lease.
  if (LeaseClock::now() >= of.given_up && state_.grants.may_be_renewed_after(of.token, of.sent)) return;
  try {
    lost_.emplace_back(of.key, of.token);
  } catch (const std::bad_alloc&) {
    // They end there with their ttl.
  }
}

void QuorumBatchExecutor::tell(Pending& of, Said said, LossCause cause) {
  const bool well = said == Said::done || said == Said::not_ours;
  answers_.push_back({.ticket = of.ticket,
                      .number = of.number,
                      .said = said,
                      .cause = cause,
                      .sent = of.sent,
                      .error = well || of.verb == Verb::release ? nullptr : why_not(of)});
}

std::shared_ptr<const Error> QuorumBatchExecutor::why_not(const Pending& of) {
  return shared_error([&] {
    const Error* latest = of.error.get();
    for (std::size_t i = 0; i < lanes_.size() && latest == nullptr; ++i) {  // this server was not even asked
      if (lanes_[i].trouble()) latest = &*lanes_[i].trouble();
    }
    const Error unasked{Errc::no_quorum, "not all servers could be asked"};
    return too_few(latest != nullptr ? *latest : unasked, of.ballot.count(Vote::yes), "renewed it");
  });
}

}  // namespace redlease::inline v0::detail
