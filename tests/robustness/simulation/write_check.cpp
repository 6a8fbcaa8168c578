#include "write_check.hpp"

#include <algorithm>
#include <limits>

#include "formats.hpp"
#include "history.hpp"
#include "redlease/clock.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::sim {
namespace {

using Arrivals = std::map<std::string, double, std::less<>>;

bool has_token(const std::vector<StoredHolder>& holders, std::string_view token) {
  return std::ranges::find(holders, token, &StoredHolder::token) != holders.end();
}

constexpr std::int64_t lock_delay_ms = 5'000;

bool is_lock_delay(const StoredHolder& holder) { return holder.token.starts_with("0000000000000000."); }

// Checks the writes of one client command against the keys that the server had before the command.
class Step {
 public:
  Step(Node& node, const Keyspace& before)
      : node_(node), before_(before), now_ms_(std::chrono::floor<Millis>(node.host().wall_time()).count()) {}

  // Checks that nobody gets the lease, or a share of it, while a live waiter that came earlier is still waiting.
  void check_order(const std::string& name, const Entry& lease, const Arrivals& arrivals) const {
    const Entry* const queue = find_before(detail::helper_name(name, detail::queue_suffix));
    // A lease without a fence is taken by a plain SET, which cannot look at the queue. That is a documented limit.
    if (queue == nullptr || command().front() == "SET") return;
    const std::vector<StoredHolder> old_holders = holders_before(name);
    const std::vector<StoredHolder> holders = holders_in(lease);
    for (const StoredHolder& holder : holders) {
      if (has_token(old_holders, holder.token) || is_lock_delay(holder)) continue;
      const auto known = arrivals.find(holder.token);
      const double own_arrival = known == arrivals.end() ? std::numeric_limits<double>::infinity() : known->second;
      for (const auto& [arrival, member] : queue->members) {
        if (arrival >= own_arrival) break;
        const StoredWaiter waiter = waiter_in(member);
        const bool is_served = has_token(holders, waiter.token) || has_token(old_holders, waiter.token);
        if (is_served || is_leaving(waiter) || !is_alive(name, waiter, arrival)) continue;
        report("order", name, fmt::format("went to {} before the live waiter {}", holder.token, waiter.token));
      }
    }
  }

  // Checks that only a request with the holder's token changes the expiry of an exclusive lease, except for the
  // lock delay.
  void check_extension(const std::string& name, const Entry& lease) const {
    const Entry* const old_lease = find_before(name);
    if (lease.type != Entry::Type::string || old_lease == nullptr || old_lease->text != lease.text) return;
    const bool is_for_lock_delay = lease.expires_at == std::max(old_lease->expires_at, now_ms_ + lock_delay_ms);
    if (std::ranges::count(command(), lease.text) == 0 && !is_for_lock_delay)
      report("exclusion", name, fmt::format("of {} was extended by somebody else", lease.text));
  }

  // Checks that the server keeps a fence until its clock is `retention` past the time that the fence stands for.
  // Otherwise the next fence could be lower after the clock is set back. We check the expiry directly, because a
  // simulated clock jump seldom comes at the right moment to show that.
  void check_retention(const std::string& key, const std::optional<Entry>& meta, Duration retention) const {
    // A second has 2^20 fence values, of which the clock produces only the first million. The scripts convert a fence
    // to a time as if all were used, so their result can be up to 50 ms earlier than that of time_of().
    constexpr Millis rounding{50};
    const Entry* const last = meta ? &*meta : find_before(key);
    if (last == nullptr) return;
    const Duration kept_for = Millis(meta ? meta->expires_at : now_ms_) - time_of(grant_in(*last).fence);
    if (kept_for < retention - rounding)
      report("fence", name_of(key), fmt::format("is forgotten when the clock is {} past it", in_millis(kept_for)));
  }

  void check_meta(const std::string& name, std::string_view token) const {
    for (const StoredHolder& holder : holders_before(name)) {
      if (holder.token != token) continue;
      const Entry* const meta = find_before(detail::helper_name(name, detail::meta_suffix));
      if (meta == nullptr) report("meta", name, "is held without its meta");
      if (meta->expires_at < holder.expires_at)
        report("meta", name, fmt::format("outlasts its meta by {} ms", holder.expires_at - meta->expires_at));
    }
  }

  // Checks that the key does not expire before any of its shares. If it did, the server would forget a holder that
  // still relies on its share.
  void check_shares(const std::string& name, const Entry& lease) const {
    for (const StoredHolder& share : holders_in(lease)) {
      if (share.expires_at < now_ms_ || lease.expires_at == 0 || share.expires_at <= lease.expires_at) continue;
      report("shares", name,
             fmt::format("expires {} ms before the share {}", share.expires_at - lease.expires_at, share.token));
    }
  }

  // Checks a write to a job's record. Only the holder of the lease may record a start, and a result or a cancellation
  // may replace only the start of the same run.
  void check_record(const std::string& key, const Entry& once) const {
    const Entry* const old_entry = find_before(key);
    if (old_entry != nullptr && old_entry->text == once.text) return;
    const std::string name(name_of(key));
    const StoredRecord record = record_in(once);
    const StoredRecord replaced = old_entry == nullptr ? StoredRecord{} : record_in(*old_entry);
    if (record.cancelled) {
      if (replaced.fence != *record.cancelled || replaced.has_result)
        report("once", name, fmt::format("has a cancellation in place of the run of '{}'", replaced.token));
    } else if (record.has_result) {
      if (replaced.token != record.token)
        report("once", name,
               fmt::format("has the result of {} in place of the run of '{}'", record.token, replaced.token));
    } else if (!has_token(holders_before(name), record.token)) {
      report("once", name, fmt::format("has the start of {}, which does not hold the lease", record.token));
    }
  }

  // Checks that a value written by fenced_set is never replaced by a writer with a lower fence.
  void check_fenced_value(const std::string& key, const Entry& value) const {
    const Entry* const old_value = find_before(key);
    const std::optional<FencingToken> fence = fence_of_value(value);
    if (fence && old_value != nullptr && fence < fence_of_value(*old_value))
      report("fence", key, fmt::format("was overwritten with the stale fence {}", to_integer(*fence)));
  }

  // Checks that a value written by fenced_set is never replaced by an earlier write of the same holder.
  void check_write_order(const std::string& key, const Entry& value) const {
    const Entry* const old_value = find_before(key);
    if (old_value == nullptr) return;
    const std::optional<NumberedValue> replaced = numbered_value_in(*old_value), written = numbered_value_in(value);
    if (replaced && written && replaced->token == written->token && replaced->number > written->number)
      report("fenced_set", key, fmt::format("lost write {} to the late write {}", replaced->number, written->number));
  }

 private:
  std::span<const std::string_view> command() const { return node_.redis().running_command(); }

  // Returns null if the key was missing or had expired.
  const Entry* find_before(std::string_view key) const {
    const auto found = before_.find(key);
    if (found == before_.end()) return nullptr;
    const Entry& entry = found->second;
    return entry.expires_at == 0 || now_ms_ <= entry.expires_at ? &entry : nullptr;
  }

  std::vector<StoredHolder> holders_before(std::string_view name) const {
    const Entry* const lease = find_before(name);
    if (lease == nullptr) return {};
    return holders_in(*lease);
  }

  // Returns whether the running command is this waiter's own. When a waiter gives up, its request may grant the lease
  // to the waiters behind it, which is no violation of the order.
  bool is_leaving(const StoredWaiter& waiter) const { return std::ranges::count(command(), waiter.token) > 0; }

  // A waiter is alive if its last heartbeat is recent and it is subscribed to its channel, if it has one. In the last
  // millisecond of its lifetime it already counts as dead, so that the scripts may round either way.
  bool is_alive(const std::string& name, const StoredWaiter& waiter, double arrival_us) const {
    const auto arrival_ms = static_cast<std::int64_t>(arrival_us / 1'000);
    // After the clock has gone back, an arrival in the future says nothing about the waiter.
    if (arrival_us > static_cast<double>(node_.host().wall_time() / std::chrono::microseconds(1))) return false;
    const std::int64_t alive_until = last_heartbeat(name, waiter).value_or(arrival_ms + waiter.lifetime_ms);
    if (now_ms_ >= alive_until) return false;
    return waiter.channel.empty() || has_subscriber(name, waiter.channel);
  }

  // Returns the millisecond until which a heartbeat keeps the waiter alive, if it has sent one.
  std::optional<std::int64_t> last_heartbeat(const std::string& name, const StoredWaiter& waiter) const {
    const Entry* const seen = find_before(detail::helper_name(name, detail::seen_suffix));
    if (seen == nullptr) return std::nullopt;
    const auto field = seen->fields.find(std::string(waiter.token));
    if (field == seen->fields.end()) return std::nullopt;
    return detail::number_in<std::int64_t>(field->second);
  }

  bool has_subscriber(const std::string& name, std::string_view channel_id) const {
    std::string channel = fmt::format("redlease:notify:{}", channel_id);
    const bool is_shard_channel = channel_id.ends_with(':');
    if (is_shard_channel) channel += detail::helper_name(name, detail::meta_suffix);
    return std::ranges::count(node_.redis().channels(), channel) > 0;
  }

  [[noreturn]] void report(std::string_view check, std::string_view name, const std::string& text) const {
    report_violation(check, name, fmt::format("{}, at {}", text, node_.address()));
  }

  Node& node_;
  const Keyspace& before_;
  const std::int64_t now_ms_;
};

}  // namespace

void WriteCheck::on_changes(Node& node, const Changes& changes, Clocks clocks) {
  Keyspace& copy = copies_[node.redis().run_id()];
  if (changes.flush) copy.clear();

  // Changes that arrive by replication or migration are skipped, because they were checked at the server that made
  // them.
  if (!node.redis().running_command().empty()) {
    const Step step(node, copy);
    for (const auto& [key, entry] : changes.keys) {
      if (key.ends_with(detail::meta_suffix) && clocks == Clocks::agree)
        step.check_retention(key, entry, fence_retention_);
      if (!entry) continue;
      if (key.ends_with(detail::queue_suffix)) remember_arrivals(*entry);
      if (key.ends_with(detail::once_suffix)) step.check_record(key, *entry);
      if (detail::is_helper_name(key)) continue;
      step.check_fenced_value(key, *entry);
      step.check_write_order(key, *entry);
      step.check_extension(key, *entry);
      step.check_order(key, *entry, arrivals_);
      if (clocks == Clocks::agree) step.check_shares(key, *entry);
    }
  }

  for (const auto& [key, entry] : changes.keys) {
    if (entry) {
      copy[key] = *entry;
    } else {
      copy.erase(key);
    }
  }
}

void WriteCheck::check_meta(Node& node, const std::string& name, std::string_view token) {
  Step(node, copies_[node.redis().run_id()]).check_meta(name, token);
}

void WriteCheck::remember_arrivals(const Entry& queue) {
  for (const auto& [arrival, member] : queue.members) {
    double& earliest = arrivals_.try_emplace(std::string(waiter_in(member).token), arrival).first->second;
    earliest = std::min(earliest, arrival);
  }
}

}  // namespace redlease::sim
