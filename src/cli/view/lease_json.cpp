#include "cli/view/lease_json.hpp"

#include <nlohmann/json.hpp>

#include "cli/leases/holders.hpp"

namespace redlease::cli {
namespace {

Json millis(const std::optional<Millis>& duration) { return duration ? Json(duration->count()) : Json(); }

const char* kind_name(Share::Kind kind) {
  switch (kind) {
    case Share::Kind::semaphore: return "semaphore";
    case Share::Kind::reader: return "reader";
    case Share::Kind::exclusive: break;
  }
  return "exclusive";
}

Json last_holder_json(const std::optional<LeaseInfo::LastHolder>& last) {
  if (!last) return nullptr;
  return {{"holder", last->holder}, {"label", last->label}, {"acquired_ago_ms", last->acquired_ago.count()}};
}

}  // namespace

Json share_json(const Share& share, std::optional<std::uint32_t> slot) {
  return {{"kind", kind_name(share.kind)},
          {"permits", share.permits},
          {"limit", share.kind != Share::Kind::reader ? Json(share.limit) : Json()},
          {"slot", slot ? Json(*slot) : Json()}};
}

Json holder_json(const LeaseInfo::Holder& holder) {
  Json out{{"holder", holder.holder},
           {"label", holder.label},
           {"remaining_ms", millis(holder.remaining)},
           {"held_for_ms", millis(holder.held_for)},
           {"fence", static_cast<std::uint64_t>(own_fence(holder))}};
  out.update(share_json(holder.share, holder.slot));
  return out;
}

Json lease_json(const std::string& key, const LeaseInfo& info) {
  Json queue = Json::array();
  for (const LeaseInfo::Waiter& waiter : info.waiting) {
    const std::string who = waiter.label.empty() ? waiter.holder : waiter.holder + " " + waiter.label;
    queue.push_back({{"waiter", who}, {"waited_ms", waiter.waited.count()}});
    queue.back().update(share_json(waiter.share));
  }
  Json holders = Json::array();
  for (const LeaseInfo::Holder& holder : holders_of(info)) holders.push_back(holder_json(holder));
  const LeaseInfo::Holder first = first_holder(info);
  const PermitUse use = permit_use(info);
  return {{"key", key},
          {"held", info.held},
          {"released", info.released},
          {"foreign", info.foreign},
          {"may_be_data", info.may_be_data},
          {"holder", first.holder},
          {"label", first.label},
          {"remaining_ms", millis(info.remaining)},
          {"held_for_ms", millis(first.held_for)},
          {"fence", static_cast<std::uint64_t>(info.fence)},
          {"last_holder", last_holder_json(info.last_holder)},
          {"waiters", info.waiters},
          {"queue", std::move(queue)},
          {"holders", std::move(holders)},
          {"permits_held", use.held},
          {"limit", use.held > 0 && !use.readers_only ? Json(use.limit) : Json()}};
}

}  // namespace redlease::cli
