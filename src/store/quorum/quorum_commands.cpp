#include "quorum_commands.hpp"

#include <algorithm>

#include "../redis/queue_entry.hpp"
#include "../redis/scripts.hpp"

namespace redlease::inline v0::detail {

namespace {

Millis millis_between(Deadline from, Deadline to) noexcept {
  return std::chrono::floor<Millis>(std::max(from, to) - from);
}

}  // namespace

QuorumAcquireCommand::QuorumAcquireCommand(Millis retention, const AcquireRequest& request, std::int64_t server_time)
    : names_(request.key),
      retention_(retention.count()),
      ttl_(request.ttl.count()),
      floor_(request.floor ? static_cast<std::int64_t>(*request.floor) : 0),
      server_time_(server_time),
      who_(who_asks(request)),
      words_{request.key, names_.meta(), request.token, ttl_, {}, floor_, who_, server_time_, retention_},
      call_{Scripts::quorum_acquire, 2, words_} {}

const ScriptCall& QuorumAcquireCommand::at(const NotAfter& not_after) noexcept {
  words_[4] = not_after_.emplace(not_after.server_time);
  return call_;
}

QuorumRaiseCommand::QuorumRaiseCommand(std::string_view key, std::string_view token)
    : names_(key), words_{key, names_.meta(), token, {}}, call_{Scripts::quorum_raise, 2, words_} {}

const ScriptCall& QuorumRaiseCommand::to(FencingToken fence) noexcept {
  words_[3] = fence_.emplace(static_cast<std::int64_t>(fence));
  return call_;
}

QuorumRenewCommand::QuorumRenewCommand(Millis retention, std::string_view key, std::string_view token, Millis ttl,
                                       const QuorumGrants::Grant& grant, bool min_hold)
    : names_(key),
      retention_(retention.count()),
      // A key that is put back must last for the rest of its min_hold too.
      ttl_((min_hold ? std::max(ttl, millis_between(LeaseClock::now(), grant.until)) : ttl).count()),
      age_(millis_between(grant.granted_at, LeaseClock::now()).count()),
      its_fence_(grant.fence),
      words_{key, names_.meta(), token, ttl_, {}, {}, grant.who, age_, min_hold ? "1" : "0", retention_},
      call_{Scripts::quorum_renew, 2, words_} {}

const ScriptCall& QuorumRenewCommand::at(const NotAfter& not_after, FencingToken fence) noexcept {
  words_[4] = fence_.emplace(static_cast<std::int64_t>(fence));
  words_[5] = not_after_.emplace(not_after.server_time);
  return call_;
}

QuorumReleaseCommand::QuorumReleaseCommand(Millis retention, std::string_view key, std::string_view token,
                                           bool unsettled, Waiters waiters, std::optional<Millis> min_hold)
    : names_(key),
      retention_(retention.count()),
      min_hold_(min_hold.value_or(Millis(0)).count()),
      words_{key,
             names_.meta(),
             token,
             unsettled ? "1" : "0",
             waiters == Waiters::told ? "1" : "0",
             retention_,
             min_hold ? std::string_view(min_hold_) : ""},
      call_{Scripts::quorum_release, 2, words_} {}

QuorumBreakCommand::QuorumBreakCommand(Millis retention, std::string_view key)
    : names_(key),
      retention_(retention.count()),
      words_{key, names_.meta(), retention_},
      call_{Scripts::quorum_break, 2, words_} {}

}  // namespace redlease::inline v0::detail
