#include "checker.hpp"

#include <algorithm>

#include "history.hpp"

namespace redlease::sim {

void Call::expect_by(Duration due, std::string_view what) const {
  const Duration pauses = machine.paused - paused_before;
  // A grant that expires during a pause is given back, which may take 25 ms.
  const Duration tolerance = pauses > 0s ? pauses + pauses / 100 + 30ms : 5ms;
  const Duration late = machine.host.monotonic_time() - due;
  if (late > tolerance)
    report_violation("deadline", key, fmt::format("of {}: {} is {} late", actor, what, in_millis(late)));
}

void Call::record(std::string_view text) const { record_event(actor, fmt::format("{} {}", key, text)); }

Checker::Holder::Holder(Checker& checker, const Call& call, const LeaseOptions& options, FencingToken fence,
                        std::function<Deadline()> deadline, Place place)
    : checker_(checker), call_(call), deadline_(std::move(deadline)), place_(place) {
  ++summary().acquisitions;
  call.record(fmt::format("acquired, fence {}", to_integer(fence)));
  if (fence <= options.fence_floor) report_violation("fence", call.key, "is not above its floor");
  if (holds()) checker.check_grant(call, place, {fence, call.begin, now(), options.min_hold.value_or(0ms)});
  checker.keys_[call.key].holders.push_back(this);
}

Checker::Holder::~Holder() {
  if (superseded_ && holds() && !checker_.exclusion.applies_since(call_.begin))
    report_violation("exclusion", call_.key, fmt::format("is held by {} again, after another had it", call_.actor));
  std::erase(checker_.keys_[call_.key].holders, this);
}

void Checker::check_grant(const Call& call, const Place& place, const Grant& grant) {
  Share total = place.share;
  if (place.slot >= total.limit) report_violation("limit", call.key, "has a slot beyond the limit");
  Key& key = keys_[call.key];
  for (Holder* const other : key.holders) {
    const bool excused = exclusion.applies_since(std::min(call.begin, other->call_.begin));
    if (!excused && other->holds()) {
      total.permits += other->place_.share.permits;
      total.limit = std::min(total.limit, other->place_.share.limit);
    }
    if (!place.excludes(other->place_)) continue;
    other->superseded_ = other->superseded_ || !excused;
    if (!other->holds()) continue;
    if (!excused)
      report_violation("exclusion", call.key, fmt::format("is held by {} and {}", other->call_.actor, call.actor));
    ++summary().excused_overlaps;
  }
  if (total.permits > total.limit)
    report_violation("limit", call.key, fmt::format("has {} of {} permits in use", total.permits, total.limit));

  clock_lag();  // updates max_offset_
  // Otherwise a loss of data at this moment would make the next fence fall. See docs/limits.md for its form.
  const auto fence = static_cast<std::int64_t>(grant.fence);
  if (const Duration lead = (fence >> 20) * 1s + fence % (1 << 20) * 1us - (now() + max_offset_); lead > 20ms)
    report_violation("fence", call.key, fmt::format("is {} ahead of all clocks", in_millis(lead)));

  for (const auto& [other, last] : key.highest) {
    if (place.excludes(other)) check_succession(call, last, grant);
  }
  if (Grant& highest = key.highest[place]; grant.fence > highest.fence) highest = grant;
}

void Checker::check_succession(const Call& call, const Grant& last, const Grant& grant) {
  const bool intact = !exclusion.applies_since(std::min(grant.requested, last.requested));
  if (intact && grant.received - last.requested < last.min_hold * 99 / 100 - 1ms)
    report_violation("min_hold", call.key, "was granted again too early");
  if (grant.fence > last.fence) return;
  const Duration lag = clock_lag() + (scenario_.is(Topology::quorum) ? 20ms : 0ms);
  const bool remembered = intact && lag < std::min<Duration>(scenario_.fence_retention, scenario_.max_ttl - 1s);
  if (remembered || lag < grant.requested - last.received)
    report_violation("fence", call.key,
                     fmt::format("fell from {} to {}", to_integer(last.fence), to_integer(grant.fence)));
}

void Checker::on_lost(const Call& call, LossCause cause, const LeaseOptions& options) const {
  ++summary().losses;
  call.record(fmt::format("lost: {}", to_string(cause)));
  const bool renewable = options.renew && op_timeout_of(options) >= scenario_.min_timeout;
  if (cause == LossCause::max_hold || (cause == LossCause::deadline && !renewable)) return;
  if (!(cause == LossCause::deadline ? availability : exclusion).applies_since(call.begin))
    report_violation("loss", call.key, fmt::format("of {} was lost, and no fault explains it", call.actor));
}

void Checker::on_killed(const Machine& machine) {
  for (auto& [name, key] : keys_)
    std::erase_if(key.holders, [&](const Holder* each) { return &each->call_.machine == &machine; });
}

void Checker::check_leftovers() const {
  for (std::size_t shard = 0; shard < servers_.shards(); ++shard) {
    Node& node = servers_.primary(shard);
    const auto report = [&](std::string_view subject, std::string_view what) {
      report_violation("leftover", subject, fmt::format("at {}: {}", node.address(), what));
    };
    for (const auto& [name, entry] : node.redis().snapshot().keys) {
      const auto lease = keys_.find(name.substr(0, name.find(":{")));
      if (lease == keys_.end()) continue;  // of fenced_set
      if (entry->expires_at == 0) report(lease->first, name + " never expires");
      // A withdrawal is given up after the ttl, so only a long one leaves no dead entry in a queue.
      const bool may_stay = name.ends_with(":meta") || (name != lease->first && !name.starts_with("order:"));
      if (!may_stay && !cleanup.applies_since(lease->second.first_request))
        report(lease->first,
               fmt::format("{} = {}", name, entry->members.empty() ? entry->text : entry->members[0].second));
    }
    for (const std::string& channel : node.redis().channels()) {
      if (!cleanup.applies_since({})) report(channel, "it still has a subscriber");
    }
  }
}

Duration Checker::clock_lag() {
  for (Node& node : servers_.nodes()) max_offset_ = std::max(max_offset_, node.host().wall_time() - now());
  for (Node& node : servers_.nodes()) max_lag_ = std::max(max_lag_, max_offset_ - (node.host().wall_time() - now()));
  return max_lag_;
}

}  // namespace redlease::sim
