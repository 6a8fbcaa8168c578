// docs/protocol.md describes the values that are parsed here.
#include "ledger.hpp"

#include <algorithm>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::sim {
namespace {

using namespace std::chrono_literals;
using detail::take_word;

// A key still exists during the millisecond that its expiry names.
Duration to_monotonic(const Node& node, std::int64_t expires_at) {
  return node.host().monotonic_time() + (Millis(expires_at + 1) - node.host().wall_time());
}

std::int64_t take_number(std::string_view& text) {
  const std::string_view word = take_word(text);
  return detail::number_in<std::int64_t>(word.substr(0, word.find('/'))).value_or(0);
}

}  // namespace

void Ledger::on_write(const Node& node, std::string_view key, const std::optional<Entry>& entry) {
  if (!detail::is_helper_name(key)) {
    std::erase_if(leases_, [&](const Copy& copy) { return copy.node == &node && !copy.lost; });
    if (entry) add_holders(node, *entry);
  }
  if (!entry) return;
  std::string_view text = entry->text;
  take_word(text);  // the version
  if (key.ends_with(detail::meta_suffix)) {
    const auto fence = static_cast<FencingToken>(take_number(text));
    tokens_[fence].emplace(take_word(text));
  } else if (key.ends_with(detail::once_suffix)) {
    const std::string token(take_word(text));
    for (int field = 0; field < 5; ++field) take_word(text);  // up to the exit code
    const Stage stage = take_word(text) == "-" ? Stage::start : Stage::result;
    records_[stage].push_back({&node, token, to_monotonic(node, entry->expires_at)});
  }
}

void Ledger::add_holders(const Node& node, const Entry& entry) {
  if (entry.type == Entry::Type::string)
    return leases_.push_back({&node, entry.text, to_monotonic(node, entry.expires_at)});
  for (const auto& [token, value] : entry.fields) {
    if (token.find('+') == token.npos) continue;  // no share
    std::string_view share = value;
    const std::int64_t expires_at = std::min(take_number(share), entry.expires_at);
    tokens_[static_cast<FencingToken>(take_number(share))].insert(token);
    leases_.push_back({&node, token, to_monotonic(node, expires_at)});
  }
}

void Ledger::on_data_loss(const Node& node) {
  for (Copy& copy : leases_) copy.lost = copy.lost || copy.node == &node;
}

Duration Ledger::promised_from(FencingToken fence, Millis ttl, std::size_t servers) const {
  const auto tokens = tokens_.find(fence);
  if (tokens == tokens_.end()) return Duration::min();
  std::vector<std::pair<Duration, const Node*>> starts;
  for (const Copy& copy : leases_) {
    if (tokens->second.contains(copy.token))
      starts.emplace_back(copy.node->host().true_time(copy.expiry - ttl), copy.node);
  }
  std::ranges::sort(starts, std::greater());
  std::set<const Node*> counted;
  for (const auto& [start, node] : starts) {
    counted.insert(node);
    if (counted.size() == servers) return start;
  }
  return Duration::min();
}

bool Ledger::depends_on(const Node& node, std::size_t others) const {
  return std::ranges::any_of(leases_, [&](const Copy& own) {
    if (own.node != &node || own.lost || own.true_expiry() < now()) return false;
    // A holder's deadline is at least 2 ms before the expiry, so a copy that ends this much sooner still covers it.
    const auto covers = [&](const Copy& other) {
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
