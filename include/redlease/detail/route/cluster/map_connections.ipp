#include "redlease/detail/route/cluster/map_connections.hpp"

#include <algorithm>
#include <cstddef>

#include "redlease/detail/route/cluster/slot_query.hpp"

namespace redlease::inline v0::detail {
namespace {

// Refreshes take turns among at least this many nodes, because one that is cut off from the others has an outdated map.
constexpr std::ptrdiff_t min_map_sources = 2;
// A guard retries only every few seconds, and its connections should last through the whole outage.
constexpr Millis map_connection_linger{30'000};

// A connection that only reads the slot map need not ask for the eviction policy.
ServerConfig only_for_slots(ServerConfig node) {
  node.checks_eviction = false;
  return node;
}

// Opens `connection`, and returns the map that its node has sent.
Task<Result<SlotMap>> fetch_map(Dialer& dialer, Deadline deadline, std::unique_ptr<Connection>& connection) {
  const Cancellation cancellation{deadline, {}};
  Opened opened = co_await dialer.open(cancellation);
  if (!opened.has_value()) co_return opened.error();
  connection = std::move(opened).value();
  const HandshakeStep step = dialer.handshake_step(*connection, cancellation);
  co_return co_await read_slot_map(*connection, step.limit);
}

}  // namespace

MapConnections::MapConnections(Loop& loop, ClusterTopology& topology, FindForCommands find_for_commands) noexcept
    : loop_(loop), topology_(topology), find_for_commands_(std::move(find_for_commands)) {}

Connection* MapConnections::find(const ServerConfig& node) {
  used_at_ = loop_.cached_now();
  std::erase_if(kept_, [](const Kept& each) { return each.connection->is_retired() || each.connection->is_stalled(); });
  // This lookup comes first because it also lets the Link close a connection that has been retired.
  Connection* const for_commands = find_for_commands_(node);
  // A kept connection is recent, whereas the one for commands may lead to a node that has been replaced since.
  for (const Kept& each : kept_) {
    if (same_address(each.node, node)) return each.connection.get();
  }
  // A stalled connection is asked too. Its node may only be overloaded, and its Link opens a new one if it needs that.
  if (for_commands != nullptr && for_commands->is_stalled() && for_commands->is_full()) return nullptr;
  return for_commands;
}

void MapConnections::retire(const ServerConfig& node, std::uint64_t id) {
  Connection* const connection = find(node);
  if (connection != nullptr && connection->state().id == id) connection->retire();
}

void MapConnections::put_connected_first(std::span<ServerConfig> nodes) {
  const bool is_down = std::exchange(is_cluster_down_, false);
  if (is_down && std::ssize(kept_) < min_map_sources) return;
  const auto is_connected = [this](const ServerConfig& node) {
    const Connection* const connection = find(node);
    return connection != nullptr && !connection->is_stalled();
  };
  const std::ptrdiff_t count = std::ranges::count_if(nodes, is_connected);
  if (count < min_map_sources) return;
  std::ranges::stable_partition(nodes, is_connected);
  // The nodes come in another order each time, so they must be sorted before they can take turns.
  std::ranges::sort(nodes.begin(), nodes.begin() + count, {}, &ServerConfig::display);
  turn_ = (turn_ + 1) % count;
  std::rotate(nodes.begin(), nodes.begin() + turn_, nodes.begin() + count);
}

std::shared_ptr<MapConnections::Dial> MapConnections::dial(const ServerConfig& node, Deadline deadline) {
  for (const std::shared_ptr<Dial>& running : dials_) {
    if (same_address(running->dialer.endpoint(), node) && running->dialer.is_shaking_hands()) return running;
  }
  auto started = std::make_shared<Dial>(loop_, only_for_slots(node));
  dials_.push_back(started);
  dialing_.spawn(run(started, deadline));
  return started;
}

Task<bool> MapConnections::confirms(ServerConfig node, Deadline deadline) {
  Dialer dialer(loop_, only_for_slots(std::move(node)));
  std::unique_ptr<Connection> connection;
  const Result<SlotMap> map = co_await fetch_map(dialer, deadline, connection);
  co_return map.has_value() && topology_.has_same_owners(map.value());
}

Task<void> MapConnections::run(std::shared_ptr<Dial> attempt, Deadline deadline) {
  // Most Clients never need a second map, so the connection for the first one is not kept.
  const bool is_refresh = topology_.is_known();
  std::unique_ptr<Connection> connection;
  Result<SlotMap> map = co_await fetch_map(attempt->dialer, deadline, connection);
  if (is_refresh && map.has_value() && topology_.is_ours(map.value())) {
    topology_.on_confirmed(loop_.cached_now());
    keep(attempt->dialer.endpoint(), std::move(connection));
  }
  attempt->map = std::move(map);
  std::erase(dials_, attempt);
  attempt->ended.notify_all();
}

void MapConnections::keep(const ServerConfig& node, std::unique_ptr<Connection> connection) {
  std::erase_if(kept_, [&](const Kept& each) { return same_address(each.node, node); });
  if (std::ssize(kept_) == min_map_sources) kept_.erase(kept_.begin());
  kept_.push_back({{node.host, node.port}, std::move(connection)});
  used_at_ = loop_.cached_now();
  if (closing_.empty()) closing_.spawn(close_when_unused());
}

Task<void> MapConnections::close_when_unused() {
  while (loop_.now() < used_at_ + map_connection_linger) co_await loop_.sleep_until(used_at_ + map_connection_linger);
  kept_.clear();
}

}  // namespace redlease::inline v0::detail
