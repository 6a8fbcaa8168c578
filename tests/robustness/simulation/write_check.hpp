#pragma once
#include <map>
#include <string>

#include "framework/sim/server/node.hpp"

namespace redlease::sim {

/// Checks the rules that the scripts enforce on a single server, by comparing the server's data before and after each
/// command. The rules cover the order of the queue, the expiry of shares and fences, and who may extend a lease,
/// replace a job's record or overwrite a fenced value.
///
/// A client could notice a violation of these rules only while there is no fault. But the effect of one command on one
/// server does not depend on the network or on the clients' clocks, so this check stays active during all faults.
class WriteCheck {
 public:
  /// Whether a key can have come from a server with another clock. A migration adapts the expiry of the key to the new
  /// clock, but not the expiries of the shares inside it.
  enum class Clocks : bool { agree, may_differ };

  /// `fence_retention` is the shortest retention that any Client of the run uses.
  explicit WriteCheck(Duration fence_retention) : fence_retention_(fence_retention) {}

  /// Call it for every change of a server's data, including changes by replication and migration.
  void on_changes(Node&, const Changes&, Clocks);
  /// If the server has this token's lease, checks that the helper key `meta` lasts at least as long there.
  void check_meta(Node&, const std::string& name, std::string_view token);

 private:
  void remember_arrivals(const Entry& queue);

  const Duration fence_retention_;
  // A copy of each server's keys, by run_id. A restarted server has a new run_id and so gets a new copy, which matters
  // because a restart may lose data without reporting a change.
  std::map<std::string, Keyspace> copies_;
  // The earliest arrival time that any queue has stored for each token. It is remembered because a waiter keeps its
  // position even if its queue entry is lost.
  std::map<std::string, double, std::less<>> arrivals_;
};

}  // namespace redlease::sim
