#include "checker.hpp"

#include <algorithm>

#include "formats.hpp"
#include "history.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease::sim {
namespace {

// Returns how long after its grant a guard must end at the latest, if its options set a limit.
std::optional<Millis> hold_limit_of(const LeaseOptions& options) {
  if (options.renew.value_or(true)) return options.max_hold;
  return std::min(options.ttl, options.max_hold.value_or(Millis::max()));
}

}  // namespace

Claim Claim::of(const Guard& guard, std::string_view name) {
  const std::vector<Guard::Grant> grants = guard.grants();
  const auto grant = std::ranges::find_if(grants, [&](const Guard::Grant& each) { return each.key.str() == name; });
  if (grant == grants.end()) report_violation("outcome", name, "is missing from its guard");
  return {.token = grant->token.str(),
          .fence = FencingToken{grant->fence},
          .held_share = {.slot = grant->slot},
          .deadline = [&guard] { return guard.deadline(); },
          .is_guard = true};
}

Claim Claim::of(const Lease& lease) {
  return {.token = lease.token().str(),
          .fence = lease.fencing_token().value_or(FencingToken{0}),
          .held_share = {},
          .deadline = [&lease] { return lease.deadline(); },
          .is_guard = false};
}

Checker::Holder::Holder(Checker& checker, const Call& call, const LeaseOptions& options, Claim claim)
    : checker_(checker),
      call_(call),
      ttl_(options.ttl),
      claim_(std::move(claim)),
      hold_limit_(claim_.is_guard ? hold_limit_of(options) : std::nullopt) {
  const FencingToken fence = claim_.fence;
  ++summary().acquisitions;
  call.record(fmt::format("acquired, fence {}, token {}", to_integer(fence), claim_.token));
  if (fence <= options.fence_floor) report_violation("fence", call.key, "is not above its floor");
  if (options.fenced) checker.check_fence_is_stored(call, claim_);
  if (holds()) checker.check_grant(call, claim_.held_share, {fence, call.begin, now(), options.min_hold.value_or(0ms)});
  check_hold_limit();
  checker.check_expiry(*this);
  if (options.min_hold) checker.check_min_hold(*this, *options.min_hold);
  for (std::size_t shard = 0; shard < checker.servers_.shards(); ++shard)
    checker.check_meta(*this, checker.servers_.primary(shard));
  checker.keys_[call.key].holders.push_back(this);
}

// Renewals move the deadline forward, so a check at the end of the work sees if any of them went too far.
void Checker::Holder::check_hold_limit() const {
  if (!hold_limit_) return;
  const Duration excess = deadline() - (since_ + *hold_limit_);
  if (excess > 0s)
    report_violation("max_hold", call_.key,
                     fmt::format("of {} is held for {} longer than its options allow", call_.actor, in_millis(excess)));
}

Checker::Holder::~Holder() {
  check_hold_limit();
  checker_.check_expiry(*this);
  if (superseded_ && holds() && !checker_.exclusion.applies_since(call_.key, call_.begin))
    report_violation("exclusion", call_.key, fmt::format("is held by {} again, after another had it", call_.actor));
  std::erase(checker_.keys_[call_.key].holders, this);
}

void Checker::on_floor(const std::string& name, FencingToken floor) {
  FencingToken& highest = keys_[name].highest_floor;
  highest = std::max(highest, floor);
}

void Checker::check_fence_is_stored(const Call& call, const Claim& claim) const {
  const std::size_t needed = scenario_.is(Topology::quorum) ? scenario_.majority() : 1;
  const std::size_t stored = keys_.at(call.key).ledger.stored_at(claim.fence, claim.token);
  if (stored < needed)
    report_violation("fence", call.key,
                     fmt::format("of {} has a fence that {} servers have stored for it", call.actor, stored));
}

void Checker::check_grant(const Call& call, const HeldShare& held_share, Grant grant) {
  Share total = held_share.share;
  if (held_share.slot >= total.limit) report_violation("limit", call.key, "has a slot beyond the limit");
  Key& key = keys_[call.key];
  for (Holder* const other : key.holders) {
    const bool excused = exclusion.applies_since(call.key, std::min(call.begin, other->call_.begin));
    if (!excused && other->holds()) {
      total.permits += other->claim_.held_share.share.permits;
      total.limit = std::min(total.limit, other->claim_.held_share.share.limit);
    }
    if (!held_share.excludes(other->claim_.held_share)) continue;
    other->superseded_ = other->superseded_ || !excused;
    if (!other->holds()) continue;
    if (!excused)
      report_violation("exclusion", call.key, fmt::format("is held by {} and {}", other->call_.actor, call.actor));
    ++summary().excused_overlaps;
  }
  if (total.permits > total.limit)
    report_violation("limit", call.key, fmt::format("has {} of {} permits in use", total.permits, total.limit));

  if (grant.fence == FencingToken{0}) return;
  clock_lag();  // updates max_offset_
  // Only a fence_floor may put a fence ahead of the clocks. Such a fence is a risk, because after a loss of data the
  // next fence is computed from the clock, and would be lower.
  const Duration lead = time_of(grant.fence) - (now() + max_offset_);
  const bool follows_floor = time_of(grant.fence) <= time_of(key.highest_floor) + 20ms;
  if (follows_floor) {
    grant.lead = std::max<Duration>(lead, 0s);
  } else if (lead > 20ms) {
    report_violation("fence", call.key, fmt::format("is {} ahead of all clocks", in_millis(lead)));
  }

  for (const auto& [other, last] : key.highest) {
    if (held_share.excludes(other)) check_succession(call, last, grant);
  }
  if (Grant& highest = key.highest[held_share]; grant.fence > highest.fence) highest = grant;
}

void Checker::check_succession(const Call& call, const Grant& last, const Grant& grant) {
  const bool intact = !exclusion.applies_since(call.key, std::min(grant.requested, last.requested));
  if (intact && grant.received - last.requested < last.min_hold * 99 / 100 - 1ms)
    report_violation("min_hold", call.key, "was granted again too early");
  if (grant.fence > last.fence) return;
  const Duration lag = clock_lag() + (scenario_.is(Topology::quorum) ? 20ms : 0ms);
  const bool remembered = intact && !lost_fences_.applies_since(std::min(grant.requested, last.requested)) &&
                          lag < std::min<Duration>(scenario_.fence_retention, scenario_.max_ttl - 1s);
  if (remembered || lag + last.lead < grant.requested - last.received)
    report_violation("fence", call.key,
                     fmt::format("fell from {} to {}", to_integer(last.fence), to_integer(grant.fence)));
}

// Checks that the holder's deadline comes before the key expires on the servers. A deadline that is too late leads to
// two holders only if another client happens to acquire the lease in the gap, so we check the rule directly. The holder
// must start counting the ttl no later than the servers do, and subtract 1 % for clock drift. The library subtracts
// another 2 ms, which serve as this check's tolerance.
void Checker::check_expiry(const Holder& holder) {
  const Call& call = holder.call_;
  if (!holder.holds() || exclusion.applies_since(call.key, call.begin)) return;
  const Duration term = Duration(holder.ttl_) * 99 / 100;
  const Duration counted_from = call.machine.host.true_time(holder.deadline() - term);
  const std::size_t copies = copies_needed(call.key);
  const Duration promised_from = keys_[call.key].ledger.promised_from(holder.claim_.token, holder.ttl_, copies);
  if (promised_from == Duration::min())
    report_violation("expiry", call.key, fmt::format("is held by {}, but not at {} servers", call.actor, copies));
  if (counted_from > promised_from)
    report_violation("expiry", call.key,
                     fmt::format("of {} has a deadline that is {} too late for {} servers", call.actor,
                                 in_millis(counted_from - promised_from), copies));
}

// The grant itself must last for the min_hold, because its holder may crash before it releases the lease.
void Checker::check_min_hold(const Holder& holder, Millis min_hold) {
  const Call& call = holder.call_;
  if (!holder.holds() || exclusion.applies_since(call.key, call.begin)) return;
  if (keys_[call.key].ledger.promised_from(holder.claim_.token, min_hold, 1) < call.begin - 2ms)
    report_violation("min_hold", call.key, fmt::format("would expire too early if {} crashed", call.actor));
}

// Checks that the helper key `meta` outlasts the holder's lease on this server. Names whose slot has migrated are
// skipped, because during a migration the two keys may be on different servers.
void Checker::check_meta(const Holder& holder, Node& node) {
  const Call& call = holder.call_;
  if (holder.claim_.fence == FencingToken{0} || !node.is_up() || servers_.has_migrated(call.key)) return;
  if (exclusion.applies_since(call.key, call.begin) || meta.applies_since(call.key, call.begin)) return;
  writes_.check_meta(node, call.key, holder.claim_.token);
}

// Returns how many servers must store this lease. Replicas do not count if the key has migrated, since `acks` does not
// cover a migration. Nor do they count if the clocks differ, since the key then expires at another time on a replica.
std::size_t Checker::copies_needed(std::string_view key) {
  if (scenario_.is(Topology::quorum)) return scenario_.majority();
  return servers_.has_migrated(key) || clock_lag() > 0s ? 1 : 1 + scenario_.acks;
}

void Checker::check_record(const Call& call, const std::string& token, Ledger::Stage stage, Millis retention) {
  const Duration until = call.begin + retention * 99 / 100;
  if (keys_[call.key].ledger.recorded_at(token, stage, until) >= copies_needed(call.key)) return;
  report_violation("once", call.key,
                   fmt::format("of {} has no lasting record of its {}", call.actor,
                               stage == Ledger::Stage::start ? "start" : "result"));
}

bool Checker::has_recorded_result(const Call& call, const std::string& token) const {
  return keys_.at(call.key).ledger.recorded_at(token, Ledger::Stage::result, Duration::min()) > 0;
}

bool Checker::has_missed_two_turns(const Call& call, const std::string& token) const {
  return !scenario_.is(Topology::quorum) && keys_.at(call.key).ledger.grants_to(token) > 2;  // a quorum has no queue
}

// Checks the holders before and after each write. A holder's deadline moves only after a server has written something,
// so the check before the write sees the result of every earlier grant and renewal. The check after the write catches a
// command that has ended a lease which is still held.
void Checker::on_changes(Node& node, const Changes& changes) {
  const auto has_migrated = [&](const auto& change) { return servers_.has_migrated(change.first); };
  const bool is_from_other_clock = std::ranges::any_of(changes.keys, has_migrated) && clock_lag() > 0s;
  writes_.on_changes(node, changes, is_from_other_clock ? WriteCheck::Clocks::may_differ : WriteCheck::Clocks::agree);
  for (const auto& [written, entry] : changes.keys) {
    const auto found = keys_.find(name_of(written));
    if (found == keys_.end()) continue;  // of fenced_set
    Key& key = found->second;
    for (const Holder* const holder : key.holders) check_expiry(*holder);
    key.ledger.on_write(node, written, entry);
    for (const Holder* const holder : key.holders) {
      check_expiry(*holder);
      check_meta(*holder, node);
    }
  }
}

void Checker::on_data_loss(const Node& node) {
  rollback.of_shard(servers_.shard_with(node)).extend({});
  if (!scenario_.is(Topology::quorum)) return exclusion.of_shard(servers_.shard_with(node)).extend({});
  for (const auto& [name, key] : keys_) {
    if (key.ledger.depends_on(node, scenario_.majority())) exclusion.of_name(name).extend({});
  }
  lost_fences_.extend({});
  on_quarantine(node);
}

void Checker::on_quarantine(const Node& node) {
  for (auto& [name, key] : keys_) key.ledger.on_data_loss(node);
}

bool Checker::explains_loss(const Call& call, LossCause cause, const LeaseOptions& options) const {
  if (cause == LossCause::max_hold) {
    if (!options.max_hold) return false;
    // With `acks`, the library computes the start of a lease from the key's remaining ttl. That start may be before the
    // call began, so we cannot tell whether max_hold has ended too early.
    return scenario_.acks > 0 || call.machine.host.monotonic_time() - call.local_begin >= *options.max_hold;
  }
  if (cause == LossCause::no_progress) return options.progress_timeout.has_value();  // ProgressCheck checks the rest
  if (cause != LossCause::deadline) return exclusion.applies_since(call.key, call.begin);
  const bool renewable = options.renew.value_or(true) && options.op_timeout_or_default() >= scenario_.min_timeout;
  return !renewable || availability.applies_since(call.begin);
}

void Checker::on_lost(const Call& call, LossCause cause, const LeaseOptions& options) const {
  ++summary().losses;
  call.record(fmt::format("lost: {}", to_string(cause)));
  if (!explains_loss(call, cause, options))
    report_violation("loss", call.key, fmt::format("of {} was lost, and no fault explains it", call.actor));
}

void Checker::on_process_end(const Machine& machine) {
  for (auto& [name, key] : keys_) {
    std::erase_if(key.holders, [&](const Holder* each) { return &each->call_.machine == &machine; });
    if (key.users.erase(&machine) > 0) cleanup.of_name(name).extend({});
  }
}

void Checker::check_leftovers() const {
  for (std::size_t shard = 0; shard < servers_.shards(); ++shard) {
    Node& node = servers_.primary(shard);
    const auto report = [&](std::string_view subject, std::string_view what) {
      report_violation("leftover", subject, fmt::format("at {}: {}", node.address(), what));
    };
    for (const auto& [name, entry] : node.redis().snapshot().keys) {
      const auto lease = keys_.find(name_of(name));
      if (lease == keys_.end()) continue;  // of fenced_set
      if (entry->expires_at == 0) report(lease->first, name + " never expires");
      if (name.ends_with(detail::write_suffix)) continue;  // the record of a write outlasts its lease
      // If a server's clock is behind the arrival time of a waiter, the waiter writes its heartbeat (the key `seen`)
      // earlier than usual. The library does not remove that key, but lets it expire.
      if (name.ends_with(":seen") && max_lag_ > 0s && scenario_.is_replicated()) continue;
      // The library stops retrying a withdrawal after the ttl, so with a short ttl a dead entry may remain in a queue.
      // Only the `order:` names always have a long ttl, so only their helper keys, apart from `meta`, must be gone.
      const bool may_stay = name.ends_with(":meta") || (name != lease->first && !name.starts_with("order:"));
      if (!may_stay && !cleanup.applies_since(lease->first, lease->second.first_request))
        report(lease->first,
               fmt::format("{} = {}", name, entry->members.empty() ? entry->text : entry->members[0].second));
    }
    for (const std::string& channel : node.redis().channels()) {
      if (cleanup.was_never_used()) report(channel, "it still has a subscriber");
    }
  }
}

Duration Checker::clock_lag() {
  for (Node& node : servers_.nodes()) max_offset_ = std::max(max_offset_, node.host().wall_time() - now());
  for (Node& node : servers_.nodes()) max_lag_ = std::max(max_lag_, max_offset_ - (node.host().wall_time() - now()));
  return max_lag_;
}

}  // namespace redlease::sim
