#include "redlease/detail/backend/redis/replaced_node.hpp"

namespace redlease::inline v0::detail {
namespace {

// After CLUSTERDOWN, a connection is replaced only if it is at least this old. All nodes may give that answer to all
// clients at once, and a storm of new connections would then hinder the cluster's recovery.
constexpr Millis min_age_if_down{5'000};

bool is_moved_to(const Redirection& redirection, const ServerConfig& node) noexcept {
  const bool is_same_host = redirection.to.host.empty() || redirection.to.host == node.host;
  return redirection.kind == Redirection::Kind::moved && is_same_host && redirection.to.port == node.port;
}

}  // namespace

void look_for_successor(Link& link, std::uint64_t connection_id, const Redirection& redirection) noexcept {
  const bool is_cluster_node = link.endpoint().asks_for_slots;
  Connection* const connection = link.find(connection_id);
  if (!is_cluster_node || connection == nullptr) return;
  const bool redirects_to_itself = is_moved_to(redirection, link.endpoint());
  const bool is_down = redirection.kind == Redirection::Kind::down;
  const bool is_old = link.loop().cached_now() - connection->state().opened_at >= min_age_if_down;
  if (redirects_to_itself || (is_down && is_old)) link.replace(connection_id);
}

}  // namespace redlease::inline v0::detail
