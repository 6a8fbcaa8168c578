#include "redlease/store/quorum_store.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include <fmt/format.h>
#include "../../base/address_text.hpp"
#include "../../base/fence_retention.hpp"
#include "../../os/fork.hpp"
#include "../redis/fenced_set_command.hpp"
#include "../redis/inspect_command.hpp"
#include "../redis/redis_node.hpp"
#include "../redis/release_command.hpp"
#include "../redis/scripts.hpp"
#include "fenced_call.hpp"
#include "merged_info.hpp"
#include "quorum_acquire.hpp"
#include "quorum_batch_executor.hpp"
#include "quorum_doubt.hpp"
#include "quorum_state.hpp"
#include "quorum_wait_session.hpp"
#include "renewal_call.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

using Vote = Ballot::Vote;

std::vector<Endpoint> checked(std::vector<Endpoint> servers) {
  const auto refuse = [](std::string_view what) {
    throw std::invalid_argument(fmt::format("redlease: a quorum {}", what));
  };
  if (servers.size() < 3) {
    refuse(
        fmt::format("needs at least 3 servers, and this names {}: with fewer it does not outlast the failure of one (a "
                    "comma ends a URL only before a scheme such as redis://)",
                    servers.size()));
  }
  if (servers.size() > most_nodes) refuse("has at most 15 servers");
  if (servers.size() % 2 == 0) {
    refuse(
        fmt::format("needs an odd number of servers, and this names {}: the last one makes it slower and outlasts no "
                    "further failure",
                    servers.size()));
  }
  for (std::size_t i = 0; i < servers.size(); ++i) {
    servers[i] = with_display(std::move(servers[i]));
    if (!servers[i].sentinels.empty() || !servers[i].cluster.empty()) {
      refuse(fmt::format("cannot use {}, since a failover there may forget leases", servers[i].display));
    }
    for (std::size_t j = 0; j < i; ++j) {
      if (servers[i].display == servers[j].display) refuse(fmt::format("names {} twice", servers[i].display));
    }
  }
  return servers;
}

// The vote and the error of a call that returns a Result.
template <class T>
Vote vote_of(const Result<T>& result, Error& why) {
  if (result.has_value()) return Vote::yes;
  why = result.error();
  return why.code == Errc::unknown_outcome ? Vote::unknown : Vote::unavailable;
}

// Of a call that no majority has answered.
Error undecided(const CountedCall& call, std::string_view what_yes_means) {
  Error error = call.error(what_yes_means);
  if (call.ballot().may_be_done()) error.code = Errc::unknown_outcome;
  return error;
}

Renewal not_renewed(Error error) { return {RenewOutcome::unavailable, {}, {}, {}, std::move(error)}; }
Released not_released(Error error) { return {ReleaseOutcome::unavailable, {}, std::move(error)}; }

}  // namespace

struct QuorumStore::State {
  State(std::vector<Endpoint> servers, Millis quarantine, Millis retention, std::size_t max_connections,
        const std::shared_ptr<Observer>& observer, const Clock& clock, std::size_t inboxes)
      : name(QuorumNodes(servers, quarantine, retention).name()),
        per_process([=, servers = std::move(servers), &clock] {
          return new QuorumState(servers, quarantine, retention, max_connections, inboxes, observer, clock);
        }) {}

  QuorumState& get() { return per_process.get(); }
  Result<LanesPool::Lent> take(std::string_view verb, std::string_view key, const Limits& limits,
                               std::string_view token = {}) {
    std::optional<Error> error = too_late(limits, name);
    if (!error) {
      auto lent = get().lanes.take(limits, token.empty() ? 0 : get().grants.connections(token));
      if (lent.has_value()) {
        lent.value()->set_timeout(limits.deadline - LeaseClock::now());
        if (lent.value().fresh()) introduce(*lent.value(), limits, get().observer.get());
        return lent;
      }
      error = lent.error();
    }
    return key.empty() ? *std::move(error) : named(verb, key, *std::move(error));
  }
  // Renews a lease that this store knows, and puts it back where it is missing. `adopt`: by LeaseStore::adopt's rules.
  Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Limits&, bool adopt);
  Released release(std::string_view key, std::string_view token, std::optional<Millis> min_hold, const Limits&);
  // What each server says; an error if none was asked.
  Result<std::vector<Result<LeaseInfo>>> inspect_each(std::string_view key, const Limits&, CountedCall::Until);

  const std::string name;
  PerProcess<QuorumState> per_process;
};

QuorumStore::QuorumStore(std::vector<Endpoint> servers, Millis quarantine, std::size_t max_connections,
                         std::shared_ptr<Observer> observer, const Clock& clock, std::size_t max_inboxes,
                         Millis fence_retention)
    : state_(new State(checked(std::move(servers)), quarantine, checked_retention(fence_retention), max_connections,
                       observer, clock, max_inboxes)) {}

QuorumStore::~QuorumStore() = default;

std::string_view QuorumStore::server() const noexcept { return state_->name; }

Acquisition QuorumStore::acquire(const AcquireRequest& request, const Limits& limits) {
  QuorumState& state = state_->get();
  if (auto error = state.too_long(request.ttl)) return named("acquire", request.key, *std::move(error));
  auto lanes = state_->take("acquire", request.key, limits);
  if (!lanes.has_value()) return lanes.error();
  Deadline refused_after{};
  Acquisition outcome = acquire_by_majority(state, *lanes.value(), request, limits, refused_after);
  if (auto* error = std::get_if<Error>(&outcome)) *error = named("acquire", request.key, std::move(*error));
  if (auto* doubtful = std::get_if<Doubtful>(&outcome)) {
    doubtful->doubt = std::make_unique<QuorumDoubt>(state, std::move(lanes).value(), request, refused_after);
    doubtful->error = named("acquire", request.key, std::move(doubtful->error));
  }
  return outcome;
}

Renewal QuorumStore::renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  // Another Client acquired it. To put it back at servers that lose it, its fence is needed.
  if (state_->get().grants.connections(token) == 0) return adopt(key, token, ttl, limits);
  return state_->renew(key, token, ttl, limits, false);
}

Renewal QuorumStore::State::renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits,
                                  bool adopt) {
  QuorumState& state = get();
  if (auto error = state.too_long(ttl)) return not_renewed(named("renew", key, *std::move(error)));
  auto lanes = take("renew", key, limits, token);
  if (!lanes.has_value()) return not_renewed(lanes.error());
  const QuorumGrants::Grant grant = state.grants.renewing(token, ttl);
  const Deadline counted_from = state.clock.now();
  RenewalCall call(state.nodes, key, token, ttl, grant, limits.deadline, adopt);
  state.run(*lanes.value(), call, limits);
  std::uint32_t asked = 0;
  for (std::size_t i = 0; i < state.nodes.size(); ++i)
    asked |= call.ballot().vote(i) != Vote::unavailable ? 1U << i : 0;
  state.grants.asked(token, asked);
  Renewal renewal = call.renewal(counted_from);
  if (adopt && renewal.outcome == RenewOutcome::renewed && grant.fence != FencingToken{0}) renewal.fence = grant.fence;
  if (renewal.outcome == RenewOutcome::lost && grant.fence != FencingToken{0}) {
    // What a minority still has is of no use to anybody.
    state.withdraw(*lanes.value(), key, token, true);
    (void)state.grants.take(token);
  }
  if (renewal.error.code) renewal.error = named("renew", key, std::move(renewal.error));
  return renewal;
}

Renewal QuorumStore::adopt(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  if (state_->get().grants.has_fence(token)) {
    Renewal renewal = state_->renew(key, token, ttl, limits, true);
    if (renewal.outcome != RenewOutcome::renewed || renewal.fence) return renewal;  // else it was forgotten meanwhile
  }
  if (auto error = state_->get().too_long(ttl)) return not_renewed(named("adopt", key, *std::move(error)));
  auto lanes = state_->take("adopt", key, limits);
  if (!lanes.has_value()) return not_renewed(lanes.error());
  QuorumState& state = state_->get();
  const Deadline counted_from = state.clock.now();
  AdoptCall call(state.nodes, key, token, ttl);
  state.run(*lanes.value(), call, limits);
  Renewal renewal = call.renewal(counted_from);
  if (renewal.outcome == RenewOutcome::renewed) {
    state.grants.put(token, {.fence = *renewal.fence,
                             .until = deadline_in(ttl),
                             .connections = lanes.value()->serial(),
                             .unsettled = true,
                             .granted_at = LeaseClock::now()});
    call.raise_others(*lanes.value());
  }
  if (renewal.error.code) renewal.error = named("adopt", key, std::move(renewal.error));
  return renewal;
}

Released QuorumStore::State::release(std::string_view key, std::string_view token, std::optional<Millis> min_hold,
                                     const Limits& limits) {
  auto lanes = take("release", key, limits, token);
  if (!lanes.has_value()) return not_released(lanes.error());
  QuorumState& state = get();
  QuorumGrants::Grant grant = state.grants.take(token);
  const bool known = grant.until != Deadline();
  const bool unsettled = known && (grant.unsettled || grant.connections != lanes.value()->serial());
  Released released = state.release(*lanes.value(), key, token, unsettled, limits, grant.servers, min_hold);
  if (!released.error.code) return released;
  if (known) {
    grant.unsettled = true;
    state.grants.put(token, std::move(grant));  // it will be released again
  }
  released.error = named("release", key, std::move(released.error));
  return released;
}

Released QuorumStore::release(std::string_view key, std::string_view token, const Limits& limits) {
  return state_->release(key, token, std::nullopt, limits);
}

Released QuorumStore::release_after(std::string_view key, std::string_view token, Millis min_hold,
                                    const Limits& limits) {
  return state_->release(key, token, min_hold, limits);
}

Result<std::vector<Result<LeaseInfo>>> QuorumStore::State::inspect_each(std::string_view key, const Limits& limits,
                                                                        CountedCall::Until until) {
  auto lanes = take("inspect", key, limits);
  if (!lanes.has_value()) return lanes.error();
  QuorumState& state = get();
  std::vector<Result<LeaseInfo>> each;
  for (std::size_t i = 0; i < state.nodes.size(); ++i) {
    each.emplace_back(Error{Errc::timed_out, fmt::format("{} did not answer in time", state.nodes.server(i))});
  }
  const InspectCommand command(key);
  CountedCall call(
      state.nodes, command,
      [&each](std::size_t node, ScriptAnswer&& answer, Error& why) {
        each[node] = InspectCommand::decode(std::move(answer));
        return vote_of(each[node], why);
      },
      until);
  state.run(*lanes.value(), call, limits);
  return each;
}

std::vector<Result<LeaseInfo>> QuorumStore::inspect_each(std::string_view key, const Limits& limits) {
  auto each = state_->inspect_each(key, limits, CountedCall::Until::all);
  if (each.has_value()) return std::move(each).value();
  return {state_->get().nodes.size(), Result<LeaseInfo>(each.error())};
}

Result<LeaseInfo> QuorumStore::inspect(std::string_view key, const Limits& limits) {
  auto each = state_->inspect_each(key, limits, CountedCall::Until::most);
  if (!each.has_value()) return each.error();
  return merged(std::move(each).value(), state_->get().nodes, key);
}

Result<bool> QuorumStore::break_lease(std::string_view key, const Limits& limits) {
  auto lanes = state_->take("break", key, limits);
  if (!lanes.has_value()) return lanes.error();
  QuorumState& state = state_->get();
  bool removed = false;
  const QuorumBreakCommand command(state.nodes.retention(), key);
  CountedCall call(
      state.nodes, command,
      [&removed](std::size_t, ScriptAnswer&& answer, Error& why) {
        const Result<bool> broken = BreakCommand::decode(std::move(answer));
        removed = removed || (broken.has_value() && broken.value());
        return vote_of(broken, why);
      },
      CountedCall::Until::most);
  state.run(*lanes.value(), call, limits);
  if (call.ballot().carried()) return removed;
  return named("break", key, undecided(call, "did it"));
}

Result<Fenced> QuorumStore::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                       const Limits& limits) {
  auto lanes = state_->take("write", key, limits);
  if (!lanes.has_value()) return lanes.error();
  QuorumState& state = state_->get();
  FencingToken highest = fence;
  const FencedSetCommand command(key, value, fence);
  CountedCall call(state.nodes, command, [&highest](std::size_t, ScriptAnswer&& answer, Error& why) {
    const Result<Fenced> written = FencedSetCommand::decode(std::move(answer));
    if (!written.has_value()) return vote_of(written, why);
    highest = std::max(highest, written.value().highest_seen);
    return written.value().accepted ? Vote::yes : Vote::no;
  });
  state.run(*lanes.value(), call, limits);
  if (call.ballot().carried()) return Fenced{true, fence};
  if (call.ballot().refused()) return Fenced{false, highest};
  return named("write", key, undecided(call, "wrote it"));
}

Result<Unit> QuorumStore::ping(const Limits& limits) {
  auto lanes = state_->take("ping", {}, limits);
  if (!lanes.has_value()) return lanes.error();
  QuorumState& state = state_->get();
  const ScriptCall time{Scripts::time, 0, {}};  // without a key, which a user may be refused
  CountedCall call(state.nodes, time, [](std::size_t, ScriptAnswer&& answer, Error& why) {
    if (answer.reply != nullptr) return Vote::yes;
    why = std::move(answer.error);
    return Vote::unavailable;
  });
  state.run(*lanes.value(), call, limits);
  if (call.ballot().carried()) return Unit{};
  return call.error("answered");
}

std::unique_ptr<BatchExecutor> QuorumStore::batch_executor() {
  return std::make_unique<QuorumBatchExecutor>(state_->get());
}

std::unique_ptr<WaitSession> QuorumStore::wait_session(const AcquireRequest& request) {
  return std::make_unique<QuorumWaitSession>(*this, state_->get(), request);
}

}  // namespace redlease::inline v0
