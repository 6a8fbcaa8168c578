#include "cluster_nodes.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <string>
#include <utility>

#include <fmt/format.h>
#include "../../base/address_text.hpp"
#include "../../base/nap.hpp"
#include "../../base/out_of_memory.hpp"
#include "../../os/thread.hpp"
#include "../../wire/dialer.hpp"
#include "../../wire/server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis between_rounds{100};
// How long one node may take to answer at first, and at last if none answers and no caller allows more.
constexpr Millis first_patience{300}, last_patience{2'400};

Endpoint node_endpoint(const Endpoint& seeds, std::string host, std::uint16_t port) {
  Endpoint endpoint = seeds;
  endpoint.cluster.clear();
  endpoint.host = std::move(host);
  endpoint.port = port;
  endpoint.display = address_text(endpoint);
  return endpoint;
}

Result<SlotMap> fetch_map(const Endpoint& node, const Limits& limits) {
  auto opened = Dialer(node).open(limits);
  if (!opened.has_value()) return opened.error();
  Result<SlotMap> map = read_slot_map(*opened.value(), limits);
  if (!map.has_value()) return map;
  for (auto& [id, address] : map.value().nodes) {
    if (address.host.empty()) address.host = node.host;
  }
  return map;
}

}  // namespace

ClusterNodes::ClusterNodes(ClusterTerms terms) : terms_(std::move(terms)), patience_(first_patience) {
  owners_.fill(nobody), listed_owners_ = owners_;
}

// A node's thread may still be connecting. It must not start asker_ again.
ClusterNodes::~ClusterNodes() {
  const MutexLock lock(mutex_);
  closing_ = true;
}

std::optional<Error> ClusterNodes::await_slots(const Limits& limits) {
  timeout_.extend_to(limits);
  const std::size_t begun = rounds_;
  while (!known_) {
    if (rounds_ != begun) return error_;
    if (limits.stop.stop_requested()) {
      return Error{Errc::cancelled,
                   fmt::format("a stop was requested while {} was asked which node has the key; nothing was executed",
                               terms_.seeds.display)};
    }
    if (LeaseClock::now() >= limits.deadline) {
      if (error_.code) return error_;  // of the nodes that were asked so far
      return Error{Errc::timed_out,
                   fmt::format("no node of {} told within the limit which node has the key; nothing was executed",
                               terms_.seeds.display)};
    }
    start_asking();
    told_.wait_for(mutex_, limits.stop, slice(limits.deadline),
                   [&]() REDLEASE_REQUIRES(mutex_) { return known_ || rounds_ != begun; });
  }
  return std::nullopt;
}

Result<ClusterNode*> ClusterNodes::owner(std::uint16_t slot, const Limits& limits) {
  const MutexLock lock(mutex_);
  if (auto error = await_slots(limits)) return *std::move(error);
  // If no node has the slot, any node can say why.
  return &nodes_[owners_[slot] == nobody ? 0 : owners_[slot]];
}

ClusterNode* ClusterNodes::known_owner(std::uint16_t slot) {
  const MutexLock lock(mutex_);
  if (!known_) return nullptr;
  return &nodes_[owners_[slot] == nobody ? 0 : owners_[slot]];
}

Result<std::vector<ClusterNode*>> ClusterNodes::owners(const Limits& limits) {
  const MutexLock lock(mutex_);
  if (auto error = await_slots(limits)) return *std::move(error);
  std::vector<ClusterNode*> owners;
  for (ClusterNode& node : nodes_) {
    if (std::ranges::find(owners_, node.number()) != owners_.end()) owners.push_back(&node);
  }
  return owners;
}

ClusterNode& ClusterNodes::node(std::size_t number) {
  const MutexLock lock(mutex_);
  return nodes_[number];
}

ClusterNode& ClusterNodes::seed() {
  const Endpoint& first = terms_.seeds.cluster.front();
  const MutexLock lock(mutex_);
  return nodes_[place_of({first.host, first.port}, first)];
}

std::uint16_t ClusterNodes::place_of(const NodeAddress& address, const Endpoint& from) {
  const std::string& host = address.host.empty() ? from.host : address.host;
  for (const ClusterNode& node : nodes_) {
    if (node.endpoint().host == host && node.endpoint().port == address.port) {
      return static_cast<std::uint16_t>(node.number());
    }
  }
  nodes_.emplace_back(*this, nodes_.size(), node_endpoint(terms_.seeds, host, address.port), terms_);
  return static_cast<std::uint16_t>(nodes_.size() - 1);
}

std::error_code ClusterNodes::saw(const ClusterNode& from, const Redirection& redirection) {
  using Kind = Redirection::Kind;
  RedirectionCode code{redirection.kind};
  const MutexLock lock(mutex_);
  if (code.kind == Kind::moved || code.kind == Kind::ask) code.node = place_of(redirection.to, from.endpoint());
  if (code.kind == Kind::moved && owners_[redirection.slot] != code.node) {
    owners_[redirection.slot] = static_cast<std::uint16_t>(code.node);
    start_asking();  // other slots may have moved as well
  }
  if (code.kind == Kind::down) start_asking();
  return code.code();
}

void ClusterNodes::saw_failure(const ClusterNode& at) noexcept {
  const MutexLock lock(mutex_);
  // If CLUSTER SLOTS is refused, the next node that answers gets the requests for this node's slots.
  if (map_.ranges.empty()) std::ranges::replace(owners_, static_cast<std::uint16_t>(at.number()), nobody);
  start_asking();
}

bool ClusterNodes::refresh(const ClusterNode& failed, const Limits& limits) {
  saw_failure(failed);
  const MutexLock lock(mutex_);
  const std::size_t begun = rounds_;
  const auto done = [&]() REDLEASE_REQUIRES(mutex_) { return !asking_ || rounds_ != begun; };
  while (!told_.wait_for(mutex_, limits.stop, slice(limits.deadline), done)) {
    if (limits.stop.stop_requested() || LeaseClock::now() >= limits.deadline) return false;
  }
  return !error_.code;
}

bool ClusterNodes::has_slots(const ClusterNode& node) {
  const MutexLock lock(mutex_);
  return std::ranges::find(owners_, node.number()) != owners_.end();
}

std::optional<Error> ClusterNodes::check_member(const Endpoint& server, const SlotMap& map, const Limits& limits) {
  const MutexLock lock(mutex_);
  if (auto error = await_slots(limits)) return error;
  return membership_error(server, map);
}

std::optional<Error> ClusterNodes::membership_error(const Endpoint& server, const SlotMap& map) const {
  if (map_.nodes.empty() || same_cluster(map_, map)) return std::nullopt;
  return Error{
      Errc::connect_failed,
      fmt::format(
          "{} {}; nothing was executed. Has another server got the address of a node of {}?", server.display,
          map.ranges.empty() ? "does not allow +cluster|slots, unlike the other nodes" : "is in another cluster",
          terms_.seeds.display)};
}

void ClusterNodes::start_asking() noexcept {
  if (asking_ || closing_) return;
  try {
    asker_ = start_thread("redlease-slots", [this](const std::stop_token& stop) { ask(stop); });
    asking_ = true;
  } catch (const std::exception&) {
    error_ = {Errc::connect_failed, "no more threads"};  // short enough not to allocate
    ++rounds_;
    told_.notify_all();
  }
}

void ClusterNodes::ask(const std::stop_token& stop) noexcept {
  Deadline from;
  {
    const MutexLock lock(mutex_);
    from = asked_at_ == Deadline::min() ? asked_at_ : deadline_after(asked_at_, between_rounds);
  }
  std::optional<Error> error;
  try {
    nap({from, stop});
    error = ask_all(stop);
  } catch (const std::exception&) {
    error = OutOfMemory();
  }
  const MutexLock lock(mutex_);
  asked_at_ = LeaseClock::now();
  asking_ = false;
  ++rounds_;
  error_ = error ? *std::move(error) : Error{};
  told_.notify_all();
}

// The nodes that are known to have slots, then those of the URL, then replicas. Each time another one comes first,
// because a node that is cut off from the others may give outdated answers.
std::vector<Endpoint> ClusterNodes::to_ask() {
  const MutexLock lock(mutex_);
  std::vector<Endpoint> nodes;
  const auto add = [&](const NodeAddress& address) {
    const auto same = [&](const Endpoint& other) { return same_address(other, address); };
    if (address.usable() && std::ranges::none_of(nodes, same))
      nodes.push_back(node_endpoint(terms_.seeds, address.host, address.port));
  };
  for (const ClusterNode& node : nodes_) {
    if (std::ranges::find(owners_, node.number()) != owners_.end()) add({node.endpoint().host, node.endpoint().port});
  }
  if (!nodes.empty()) {
    std::rotate(nodes.begin(), nodes.begin() + static_cast<std::ptrdiff_t>(rounds_ % nodes.size()), nodes.end());
  }
  for (const Endpoint& seed : terms_.seeds.cluster) add({seed.host, seed.port});
  for (const auto& [id, address] : map_.nodes) add(address);
  return nodes;
}

std::optional<Error> ClusterNodes::ask_all(const std::stop_token& stop) {
  const std::vector<Endpoint> nodes = to_ask();
  const bool first_map = known_owner(0) == nullptr;
  const auto max_timeout = [this] { return std::max(last_patience, timeout_.get()); };
  // Callers wait for the first map, so their time is not spent on more than one short round.
  for (Millis patience = patience_;; patience = std::max(patience * 2, first_map ? timeout_.get() : patience)) {
    SeedVote vote(terms_.seeds.cluster);
    std::optional<Error> all;
    bool slow = false;
    for (const Endpoint& node : nodes) {
      const Deadline begun = LeaseClock::now();
      Result<SlotMap> map = fetch_map(node, {deadline_after(begun, patience), stop});
      std::optional<Error> error = map.has_value() ? on_map(node, std::move(map).value(), vote) : map.error();
      if (!error) {
        const auto enough = std::chrono::ceil<Millis>(2 * (LeaseClock::now() - begun));
        patience_ = std::clamp(enough, first_patience, max_timeout());
        return std::nullopt;
      }
      slow = slow || error->code == Errc::timed_out;
      if (all) {
        all->detail += fmt::format("; {}", error->detail);
        // One node that may come back is reason enough to go on waiting.
        if (is_passing(error->code)) all->code = error->code;
      } else {
        all = std::move(error);
      }
      if (patience > patience_) continue;  // the first round has told more
      const MutexLock lock(mutex_);
      error_ = *all;
    }
    if (stop.stop_requested()) return all;
    const bool last = !slow || patience >= max_timeout();
    // If no known node is left and most seeds agree on other nodes, the cluster was rebuilt. New processes use it too.
    const SeedVote::Ballot* const winner = first_map ? vote.unopposed(!last) : last ? vote.majority() : nullptr;
    if (winner != nullptr) {
      learn(winner->seed, winner->map);
      return std::nullopt;
    }
    if (last) return all.value_or(Error{Errc::connect_failed, "no node of the cluster has a usable address"});
  }
}

// Takes the map if it is our cluster's, or returns why not.
std::optional<Error> ClusterNodes::on_map(const Endpoint& from, SlotMap map, SeedVote& vote) {
  vote.add(from, map);
  {
    const MutexLock lock(mutex_);
    if (auto error = membership_error(from, map)) return error;
    const SeedVote::Ballot* const majority = vote.majority();
    if (!known_ && (majority == nullptr || !same_cluster(majority->map, map))) {
      return Error{Errc::not_ready, fmt::format("{} is in a cluster that no majority of the URL's nodes confirms; "
                                                "nothing was executed. Name only nodes of one cluster",
                                                from.display)};
    }
  }
  learn(from, std::move(map));
  return std::nullopt;
}

void ClusterNodes::learn(const Endpoint& from, SlotMap map) {
  std::vector<ClusterNode*> retired;
  {
    const MutexLock lock(mutex_);
    const bool listed = !map.ranges.empty();
    const bool rebuilt = listed && membership_error(from, map).has_value();
    if (!listed) {
      std::ranges::replace(owners_, nobody, place_of({from.host, from.port}, from));
    } else {
      owners_.fill(nobody);
      for (const SlotRange& range : map.ranges) {
        const NodeAddress address = range.primary.usable() ? range.primary : NodeAddress{range.primary_id, 0};
        std::fill(owners_.begin() + range.first, owners_.begin() + range.last + 1, place_of(address, from));
      }
    }
    map_ = std::move(map);
    known_ = true;
    for (ClusterNode& node : nodes_) {
      const auto is_in = [&](const auto& owners) { return std::ranges::find(owners, node.number()) != owners.end(); };
      // Compared with the last list: a node that has just got its first slots may be missing in this one.
      if (rebuilt || (is_in(listed_owners_) && !is_in(owners_))) retired.push_back(&node);
    }
    if (listed) listed_owners_ = owners_;
    told_.notify_all();
  }
  for (ClusterNode* node : retired) node->retire();
}

}  // namespace redlease::inline v0::detail
