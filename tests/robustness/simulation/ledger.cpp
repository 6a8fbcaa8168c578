#include "ledger.hpp"

#include <algorithm>
#include <ranges>

#include "formats.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease::sim {
namespace {

using namespace std::chrono_literals;

// Converts a key's expiry to the server's monotonic clock. It adds 1 ms, because Redis keeps a key until the end of the
// millisecond in which it expires.
Duration to_monotonic(const Node& node, std::int64_t expires_at) {
  return node.host().monotonic_time() + (Millis(expires_at + 1) - node.host().wall_time());
}

}  // namespace

void Ledger::on_write(const Node& node, std::string_view key, const std::optional<Entry>& entry) {
  if (!detail::is_helper_name(key)) {
    const auto is_at_node = [&](const Copy& copy) { return copy.node == &node && !copy.lost; };
    const bool was_free = std::erase_if(leases_, is_at_node) == 0;
    if (entry) add_holders(node, *entry);
    for (Copy& copy : leases_) {
      if (is_at_node(copy)) copy.is_new = was_free;
    }
  }
  if (!entry) return;
  if (key.ends_with(detail::meta_suffix)) {
    const StoredGrant grant = grant_in(*entry);
    fences_[std::string(grant.token)].emplace(grant.fence, &node);
  } else if (key.ends_with(detail::once_suffix)) {
    const StoredRecord record = record_in(*entry);
    const Stage stage = record.has_result ? Stage::result : Stage::start;
    records_[stage].push_back({&node, std::string(record.token), to_monotonic(node, entry->expires_at)});
  }
}

void Ledger::add_holders(const Node& node, const Entry& entry) {
  for (const StoredHolder& holder : holders_in(entry)) {
    if (holder.fence != FencingToken{0}) fences_[std::string(holder.token)].emplace(holder.fence, &node);
    const std::int64_t expires_at = std::min(holder.expires_at, entry.expires_at);
    leases_.push_back({&node, std::string(holder.token), to_monotonic(node, expires_at)});
  }
}

void Ledger::on_data_loss(const Node& node) {
  for (Copy& copy : leases_) copy.lost = copy.lost || copy.node == &node;
}

Duration Ledger::promised_from(std::string_view token, Millis ttl, std::size_t servers) const {
  std::vector<std::pair<Duration, const Node*>> starts;
  for (const Copy& copy : leases_) {
    if (copy.token == token) starts.emplace_back(copy.node->host().true_time(copy.expiry - ttl), copy.node);
  }
  std::ranges::sort(starts, std::greater());
  std::set<const Node*> counted;
  for (const auto& [start, node] : starts) {
    counted.insert(node);
    if (counted.size() == servers) return start;
  }
  return Duration::min();
}

std::size_t Ledger::grants_to(const std::string& token) const {
  if (!fences_.contains(token)) return 0;
  return (fences_.at(token) | std::views::keys | std::ranges::to<std::set>()).size();
}

std::size_t Ledger::stored_at(FencingToken fence, const std::string& token) const {
  if (!fences_.contains(token)) return 0;
  std::set<const Node*> nodes;
  bool was_given = false;
  for (const auto& [stored, node] : fences_.at(token)) {
    if (stored == fence) was_given = true;
    if (stored >= fence) nodes.insert(node);
  }
  return was_given ? nodes.size() : 0;
}

bool Ledger::depends_on(const Node& node, std::size_t others) const {
  return std::ranges::any_of(leases_, [&](const Copy& own) {
    if (own.node != &node || own.lost || own.true_expiry() < now()) return false;
    // A holder's deadline is at least 2 ms before the key's expiry. So another server's copy still protects the holder
    // if it expires up to 2 ms earlier than this one.
    const auto covers = [&](const Copy& other) {
      // When a renewal recreates a missing key on a server, that server does not count towards the renewal's majority.
      // So until the renewal has reached `node` too, the lease still depends on `node`.
      const bool is_being_repaired = other.is_new && other.true_expiry() > own.true_expiry() + 2ms;
      if (is_being_repaired) return false;
      return other.node != &node && !other.lost && other.token == own.token &&
             other.true_expiry() >= own.true_expiry() - 2ms;
    };
    return std::cmp_less(std::ranges::count_if(leases_, covers), others);
  });
}

std::size_t Ledger::recorded_at(const std::string& token, Stage stage, Duration until) const {
  if (!records_.contains(stage)) return 0;
  std::set<const Node*> nodes;
  for (const Copy& copy : records_.at(stage)) {
    if (copy.token == token && copy.true_expiry() >= until) nodes.insert(copy.node);
  }
  return nodes.size();
}

}  // namespace redlease::sim
