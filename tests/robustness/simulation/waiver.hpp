#pragma once
#include <algorithm>
#include <map>
#include <string_view>

#include "framework/sim/server/deployment.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::sim {

/// A time during which some promise does not hold. Waivers nest.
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

/// The waivers of a promise that is made for each name, so that a fault excuses only the names that it can have
/// touched.
class NameWaivers {
 public:
  explicit NameWaivers(const Deployment& servers) : servers_(servers) {}

  Waiver& of_all() { return all_; }
  /// Outside of a cluster, each shard has all names.
  Waiver& of_shard(std::size_t shard) { return shards_[shard]; }
  /// Covers the name's hash slot, since that migrates as a whole. Two names of a run rarely share one.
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
