#include "node.hpp"

#include <fmt/core.h>

#include <deque>

namespace redlease::sim {
namespace {

constexpr std::chrono::milliseconds stalled_link_retry{20};

// Lists all nodes, so that REPLICAOF can find one by its address. The list is never destroyed, because a node may be a
// static object.
std::vector<Node*>& all_nodes() {
  static auto& nodes = *new std::vector<Node*>;
  return nodes;
}

}  // namespace

struct Node::Link {
  bool streaming{false};                             // whether the initial snapshot has been sent
  std::deque<std::pair<Duration, Changes>> backlog;  // changes in flight, each with its time of arrival
  std::optional<std::uint64_t> acknowledged;
};

std::string random_id() { return fmt::format("{:040x}", dice().roll()); }

Node::Node(Host& host, std::uint16_t port, std::vector<std::string> lines, std::string unix_path)
    : config(std::move(lines)), host_(host), port_(port), unix_path_(std::move(unix_path)) {
  restart(Data::lost);
  all_nodes().push_back(this);
}

Node::~Node() {
  on_up_or_down = nullptr;
  kill();
  reset_link(nullptr);
  for (Node* const replica : replicas_) replica->primary_ = nullptr;
  std::erase(all_nodes(), this);
}

std::string Node::address() const { return fmt::format("{}:{}", host_.ip, port_); }

void Node::kill(Host::Peers peers) {
  if (!redis_) return;
  disk_ = redis_->snapshot();
  host_.kill(peers);
  redis_.reset();
  loop_.reset();
  sockets_.clear();
  notify_up_or_down();
}

void Node::restart(Data data, Duration loading) {
  kill();
  const OnAccept accept = [this](const std::shared_ptr<Socket>& socket) { on_accept(socket); };
  listen(host_, port_, accept);
  if (!unix_path_.empty()) listen(host_, unix_path_, accept);
  loop_.emplace(host_, capacity, usage);
  redis_.emplace(static_cast<Environment&>(*this), random_id(), config);
  redis_->observe([this](std::string_view client, auto words, std::string_view reply) {
    ++usage.commands;
    if (words[0] == "EVAL") ++usage.eval_commands;
    if (observer) observer(client, words, reply);
  });
  redis_->set_error_injector(
      [this](std::string_view command) { return error_injector ? error_injector(command) : std::nullopt; });
  if (data == Data::kept) redis_->apply(disk_);
  redis_->set_loading(loading_ = loading > Duration(0));
  if (loading_) host_.after(loading, [this] { redis_->set_loading(loading_ = false); });
  if (primary_ != nullptr) follow(primary_);
  notify_up_or_down();
}

void Node::notify_up_or_down() {
  reset_link(primary_);
  for (Node* const replica : std::vector(replicas_)) replica->reset_link(this);
  if (on_up_or_down) on_up_or_down();
}

void Node::on_accept(const std::shared_ptr<Socket>& socket) {
  const ClientId id = ++last_client_;
  sockets_[id] = socket;
  ++usage.connections;
  socket->on_bytes = [this, id](std::string_view bytes) {
    usage.bytes += bytes.size();
    redis_->on_bytes(id, bytes);
  };
  socket->on_readable = [this, socket] { loop_->on_readable(socket); };
  socket->on_close = [this, id] { redis_->on_disconnect(id); };
  redis_->on_connect(id, socket->peer_address());
}

std::chrono::microseconds Node::wall_time() { return std::chrono::floor<std::chrono::microseconds>(host_.wall_time()); }

void Node::send(ClientId id, std::string_view bytes) {
  loop_->send(sockets_.at(id), bytes);
  if (duplicate_percent > 0 && dice().chance(duplicate_percent)) loop_->send(sockets_.at(id), bytes);
}

void Node::close(ClientId id) { loop_->close(sockets_.extract(id).mapped()); }
void Node::set_timer(std::chrono::milliseconds delay, std::function<void()> action) {
  host_.after(delay, std::move(action));
}

void Node::follow(Node* primary) {
  if (redis_ && primary == nullptr) redis_->command({"REPLICAOF", "NO", "ONE"});
  if (redis_ && primary != nullptr) redis_->command({"REPLICAOF", primary->host_.ip, std::to_string(primary->port_)});
  // REPLICAOF has looked the primary up by its address, which another node may share. So link to the exact node.
  reset_link(primary);
}

void Node::on_replicaof(const std::optional<Peer>& primary) {
  for (Node* const node : all_nodes()) {
    if (primary && node->host_.ip == primary->ip && node->port_ == primary->port) return reset_link(node);
  }
  reset_link(nullptr);
}

bool Node::is_synced() const { return link_ && link_->streaming && link_->backlog.empty(); }

// Replaces the replication link with a new one to `primary`, which may be null. Changes that were in flight on the old
// link are lost.
void Node::reset_link(Node* primary) {
  link_.reset();
  for (Node* const node : {this, primary_}) {
    if (node != nullptr && node->is_up()) node->host_.after({}, [node] { node->update_replication_state(); });
  }
  if (primary_ != nullptr) std::erase(primary_->replicas_, this);
  primary_ = primary;
  if (primary == nullptr) return;
  primary->replicas_.push_back(this);
  if (!is_up() || !primary->is_up()) return;
  link_ = std::make_shared<Link>();
  replicate_after({});
}

void Node::propagate(Changes changes) {
  if (on_changes) on_changes(changes);
  for (Node* const replica : replicas_) {
    if (!replica->link_ || !replica->link_->streaming) continue;
    if (replica->link_->backlog.empty()) replica->replicate_after(replica->replication_lag);
    replica->link_->backlog.emplace_back(now() + replica->replication_lag, changes);
  }
}

void Node::replicate_after(Duration delay) {
  after(delay, [this, link = std::weak_ptr(link_)] {
    if (!link.expired()) replicate();
  });
}

void Node::replicate() {
  if (!is_serving() || !primary_->is_serving() || is_blocked(host_, primary_->host_) ||
      is_blocked(primary_->host_, host_)) {
    return replicate_after(stalled_link_retry);
  }
  auto& backlog = link_->backlog;
  if (!std::exchange(link_->streaming, true))
    backlog.emplace_back(now() + replication_lag, primary_->redis_->snapshot());
  for (; !backlog.empty() && backlog.front().first <= now(); backlog.pop_front()) {
    redis_->apply(backlog.front().second);
    redis_->set_link_up(true);
    link_->acknowledged = backlog.front().second.offset;
  }
  if (!backlog.empty()) replicate_after(backlog.front().first - now());
  primary_->update_replication_state();
}

void Node::update_replication_state() {
  std::vector<std::uint64_t> offsets;
  for (const Node* const replica : replicas_) {
    if (replica->link_ && replica->link_->acknowledged) offsets.push_back(*replica->link_->acknowledged);
  }
  redis_->set_link_up(link_ && link_->acknowledged);
  redis_->set_replica_offsets(std::move(offsets));
}

}  // namespace redlease::sim
