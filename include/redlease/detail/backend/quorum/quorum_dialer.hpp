#pragma once
// Opens the connections to one server of a quorum. On each new connection it first reads the server's identity and
// uptime, from which QuorumNodes decides whether the server may vote. A restart breaks all connections, so this is
// where restarts are noticed. The server's links call the dialer under their loop's lock.
#include <cstddef>

#include "redlease/detail/backend/quorum/quorum_nodes.hpp"
#include "redlease/detail/resp/dialer.hpp"

namespace redlease::inline v0::detail {

class QuorumDialer final : public Dialer {
 public:
  QuorumDialer(Loop& loop, QuorumNodes& nodes, std::size_t node)
      : Dialer(loop, nodes.endpoint(node)), nodes_(nodes), node_(node) {}
  Task<Opened> open(const Cancellation&) override;

 private:
  Task<Result<NodeIdentity>> identify(Connection&, const Cancellation&);

  QuorumNodes& nodes_;
  const std::size_t node_;
};

}  // namespace redlease::inline v0::detail
