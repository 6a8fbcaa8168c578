#include "cli/doctor/cluster_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <sstream>

#include "cli/base/text.hpp"
#include "cli/doctor/probe.hpp"
#include "redlease/detail/backend/blocking.hpp"
#include "redlease/detail/base/address_text.hpp"

namespace redlease::cli::doctor {
namespace {

Error slots_error(const std::string& node, const Reply& reply) {
  if (!reply.is_error()) return {Errc::bad_reply, node + " did not answer CLUSTER SLOTS with slots"};
  const std::string result = fmt::format("{} answered CLUSTER SLOTS with {}", node, reply.text);
  if (reply.first_word() == "NOPERM") {
    return {Errc::denied,
            with_sentence(result,
                          "doctor needs it to find the primaries. Without it, clients cannot notice a node of "
                          "another cluster, so a lease can have two holders: allow +cluster|slots")};
  }
  if (reply.first_word() != "ERR") return {Errc::not_ready, result};
  return {Errc::unsupported, with_sentence(result, "If it is not a cluster node, use a redis:// URL")};
}

NodeView ask(const ServerConfig& at, const Cancellation& cancellation) {
  NodeView view{at};
  const auto encode = [](Encoder& out) {
    for (const auto* what : {"INFO", "NODES", "SLOTS"}) out.command({"CLUSTER", what});
  };
  const auto replies = BlockingConnection(at, BlockingConnection::ReplySize::large).call(encode, cancellation);
  if (!replies.has_value()) {
    view.error = replies.error();
    return view;
  }
  const Reply &info = replies.value()[0], &nodes = replies.value()[1], &slots = replies.value()[2];
  auto map = slot_map(slots);
  if (!map) {
    view.error = slots_error(at.display, slots);
    return view;
  }
  view.slots = std::move(map->ranges);
  for (SlotRange& range : view.slots) {
    if (range.primary.host.empty()) range.primary.host = at.host;
  }
  if (info.kind == Reply::Kind::text) view.info = info_fields(info.text);
  if (nodes.kind == Reply::Kind::text) view.nodes = known_nodes(nodes.text);
  return view;
}

}  // namespace

// Each line has the form "id host:port@bus,name flags primary ping pong epoch link slot slot-slot [slot->-id]". The
// part "@bus,name" depends on the server's version, so it is ignored.
std::vector<KnownNode> known_nodes(std::string_view cluster_nodes) {
  std::vector<KnownNode> nodes;
  std::istringstream lines{std::string(cluster_nodes)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string id, address, flags, primary, ping, pong, epoch, link;
    if (!(words >> id >> address >> flags >> primary >> ping >> pong >> epoch >> link)) continue;
    address = address.substr(0, address.find('@'));
    const auto has = [all = "," + flags + ","](const char* flag) { return all.contains(flag); };
    const bool can_take_over = link == "connected" && !has(",fail,") && !has(",fail?,") && !has(",noaddr,") &&
                               !has(",handshake,") && !has(",nofailover,");
    KnownNode& node = nodes.emplace_back(
        KnownNode{id, primary, address.substr(0, address.rfind(':')), address, has(",myself,"), can_take_over, {}});
    for (std::string slots; words >> slots;) {
      if (slots.starts_with('[')) node.open_slots.push_back(slots.substr(1, slots.find(']') - 1));
    }
  }
  return nodes;
}

std::vector<ServerConfig> NodeView::primaries() const {
  std::vector<ServerConfig> all;
  for (const SlotRange& range : slots) {
    if (!range.primary.usable()) continue;
    if (std::ranges::any_of(all, [&](const ServerConfig& known) { return same_address(range.primary, known); }))
      continue;
    ServerConfig& primary = all.emplace_back(at);
    primary.host = range.primary.host;
    primary.port = range.primary.port;
    primary.display = address_text(primary);
  }
  return all;
}

std::vector<SlotRange> NodeView::slots_of(const ServerConfig& primary) const {
  std::vector<SlotRange> its;
  std::ranges::copy_if(slots, std::back_inserter(its),
                       [&](const SlotRange& range) { return same_address(range.primary, primary); });
  return its;
}

const KnownNode* NodeView::itself() const {
  const auto found = std::ranges::find_if(nodes, &KnownNode::myself);
  return found == nodes.end() ? nullptr : &*found;
}

std::vector<NodeView> ask_nodes(const std::vector<ServerConfig>& nodes, const Cancellation& cancellation) {
  std::vector<std::future<NodeView>> results;
  for (const ServerConfig& at : nodes) {
    results.push_back(std::async(std::launch::async, [&] { return ask(at, cancellation); }));
  }
  std::vector<NodeView> views;
  for (auto& result : results) views.push_back(result.get());
  return views;
}

}  // namespace redlease::cli::doctor
