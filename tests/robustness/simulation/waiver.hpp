#pragma once
#include <algorithm>
#include <map>
#include <string_view>

#include "framework/sim/server/deployment.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::sim {

/// Tracks when a guarantee is suspended because of a fault, so that the checker excuses violations of it. Several
/// faults may use one Waiver at once. It applies until each begin() has had its end(), and for as long as extend() has
/// asked.
class Waiver {
 public:
  void begin() noexcept { ++active_; }
  void end() noexcept {
    --active_;
    extend({});
  }
  void extend(Duration from_now) noexcept { until_ = std::max(until_, now() + from_now); }
  bool applies_since(Duration time) const noexcept { return active_ > 0 || time <= until_; }

 private:
  int active_{0};
  Duration until_{Duration::min()};
};

/// The waivers of a guarantee that applies to each lease name separately. They are kept by shard and by name, so that a
/// fault excuses violations only for the names that it can have affected.
class NameWaivers {
 public:
  explicit NameWaivers(const Deployment& servers) : servers_(servers) {}

  Waiver& of_all() { return all_; }
  /// Returns the waiver for the names in this shard. Outside of a cluster, that covers all names.
  Waiver& of_shard(std::size_t shard) { return shards_[shard]; }
  /// Returns the waiver for this name. It covers the name's whole hash slot, because a slot migrates as a whole. Two
  /// names of a run rarely share a slot.
  Waiver& of_name(std::string_view key) { return slots_[detail::slot_of(key)]; }

  bool applies_since(std::string_view key, Duration time) const {
    for (const auto& [shard, waiver] : shards_) {
      if (waiver.applies_since(time) && servers_.has_hosted(shard, key)) return true;
    }
    const auto slot = slots_.find(detail::slot_of(key));
    return all_.applies_since(time) || (slot != slots_.end() && slot->second.applies_since(time));
  }
  bool was_never_used() const { return !all_.applies_since({}) && shards_.empty() && slots_.empty(); }

 private:
  const Deployment& servers_;
  Waiver all_;
  std::map<std::size_t, Waiver> shards_;
  std::map<std::uint16_t, Waiver> slots_;
};

}  // namespace redlease::sim
