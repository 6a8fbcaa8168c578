#pragma once
#include <cstddef>

#include "redlease/detail/backend/quorum/quorum_nodes.hpp"
#include "redlease/detail/resp/dialer.hpp"

namespace redlease::inline v0::detail {

// Connects to one server of a quorum and asks it who it is: see QuorumNodes::admit.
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
