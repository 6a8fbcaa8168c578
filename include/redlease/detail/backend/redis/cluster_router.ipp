#include "redlease/detail/backend/redis/cluster_router.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <stop_token>

#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/cluster/slot_query.hpp"

namespace redlease::inline v0::detail {
namespace {

// All Clients ask for the slot map in an outage, and that of a large cluster is costly to send.
constexpr Millis early_search_interval{900};

// Connects to one node of the cluster. An unrelated server may have taken over the node's address, so each new
// connection must prove that it has reached our cluster. Any node of the cluster will do, because a node redirects the
// requests for slots that it does not own.
class MemberDialer final : public Dialer {
 public:
  MemberDialer(Loop& loop, ClusterTopology::Member& to, ClusterTopology& topology, SlotRefresher& refresher)
      : Dialer(loop, to.endpoint), member(to), topology_(topology), refresher_(refresher) {}

  bool follows_failover() const noexcept override { return true; }

  // If this fails with `connect_failed`, execute() has the slot map refreshed and tries again.
  Task<Opened> open(const Cancellation& cancellation) override {
    if (endpoint().port == 0) co_return no_address(endpoint().host);
    const std::stop_source primary = topology_.primary_of(member);
    const UntilReplaced attempt(cancellation, primary);
    Opened opened = co_await dial(endpoint(), attempt.cancellation());
    std::optional<Error> error;
    if (opened.has_value()) {
      // Attempts that fail get ever more time in an outage, which says nothing about how slow the nodes are.
      refresher_.allow(cancellation);
      const HandshakeStep step = handshake_step(*opened.value(), attempt.cancellation());
      error = co_await verify(*opened.value(), step.limit);
    } else {
      error = co_await explain(opened.error(), cancellation);
    }
    if (primary.stop_requested())
      co_return Error{Errc::connect_failed, fmt::format("{} is no longer a primary; nothing was sent", server())};
    if (error) co_return *std::move(error);
    member.verified = true;
    opened.value()->set_primary(primary);
    co_return std::move(opened);
  }

  ClusterTopology::Member& member;

 private:
  Task<std::optional<Error>> verify(Connection& connection, const Cancellation& cancellation) {
    const Result<SlotMap> map = co_await read_slot_map(connection, cancellation);
    if (map.has_value()) {
      // If nodes are replaced under their addresses, no slot seems to move, so nothing else makes us learn their IDs.
      // Without those, we could not recognize the cluster once the last node that we know has gone.
      if (topology_.has_unknown_primary(map.value())) refresher_.start_anew();
      co_return topology_.check_member(endpoint(), map.value());
    }
    if (!connection.is_open() || !connection.is_idle()) co_return map.error();
    co_return Error{
        Errc::connect_failed,
        fmt::format("the server at a node's address did not prove that it is in the cluster: {}", map.error().detail)};
  }

  // Decides which error to report for a failed connection. A wrong password, certificate or protocol may only mean that
  // an unrelated server has this address now. Such an error becomes `connect_failed`, so that the call tries again. But
  // the original error is reported in two cases. The first is that no node sends a slot map. The second is that the
  // refreshed map still gives this node slots, and either the error is `not_ready` or no connection to the node has
  // ever worked.
  Task<Error> explain(const Error& error, const Cancellation& cancellation) {
    if (is_unreachable(error.code) || error.code == Errc::cancelled) co_return error;
    topology_.on_failure(member);
    const std::optional<Error> no_map = co_await refresher_.refresh(cancellation);
    if (no_map) co_return error;
    // A login that is refused while credentials are being rotated also has the code `not_ready`.
    const bool not_ready = error.code == Errc::not_ready;
    if (topology_.has_slots(member) && (!member.verified || not_ready)) co_return error;
    co_return Error{Errc::connect_failed, error.detail};
  }

  ClusterTopology& topology_;
  SlotRefresher& refresher_;
};

ClusterTopology::Member& member_of(const Node& node) noexcept {
  return static_cast<const MemberDialer&>(*node.dialer).member;
}

}  // namespace

Node& ClusterRouter::node_of(ClusterTopology::Member& member) {
  if (nodes_.size() <= member.number) nodes_.resize(member.number + std::size_t{1});
  std::unique_ptr<Node>& node = nodes_[member.number];
  if (!node)
    node = std::make_unique<Node>(std::make_unique<MemberDialer>(loop(), member, *topology_, refresher_), config());
  return *node;
}

Node* ClusterRouter::node_for(std::string_view key) {
  ClusterTopology::Member* const owner = topology_->owner(slot_of(key));
  return owner != nullptr ? &node_of(*owner) : nullptr;
}

std::vector<Node*> ClusterRouter::nodes() {
  std::vector<Node*> all;
  for (ClusterTopology::Member* const owner : topology_->owners()) all.push_back(&node_of(*owner));
  return all;
}

Task<std::optional<Error>> ClusterRouter::discover(const Cancellation& cancellation) {
  if (topology_->is_known()) co_return std::nullopt;
  co_return co_await refresher_.refresh(cancellation);
}

std::optional<Error> ClusterRouter::validate(std::string_view key) const {
  if (fits_one_slot(key)) return std::nullopt;
  return Error{Errc::unsupported,
               "a cluster cannot keep a lease of this name, since the braces in it put the lease and what belongs to "
               "it into different slots; nothing was sent. Leave the braces out, or write one pair with text in it "
               "first, as in {tenant}:job"};
}

Node* ClusterRouter::on_redirection(Node& from, const Redirection& redirection) {
  if (redirection.kind == Redirection::Kind::down) refresher_.on_cluster_down();
  if (redirection.kind == Redirection::Kind::down || redirection.kind == Redirection::Kind::try_again) return &from;
  const auto [target, moved] = topology_->on_redirection(from.dialer->endpoint(), redirection);
  if (moved) refresher_.start();  // other slots may have moved as well
  return &node_of(target);
}

bool ClusterRouter::on_failure(Node& node) {
  topology_->on_failure(member_of(node));
  refresher_.start();
  return true;
}

void ClusterRouter::on_early_failure() {
  if (loop().cached_now() < next_early_search_) return;
  next_early_search_ = loop().cached_now() + early_search_interval;
  refresher_.start_unconfirmed();
}

Connection* ClusterRouter::connection_to(const ServerConfig& address) {
  for (const std::unique_ptr<Node>& node : nodes_) {
    if (node && same_address(node->dialer->endpoint(), address)) return node->commands.open_connection();
  }
  return nullptr;
}

}  // namespace redlease::inline v0::detail
