#pragma once
#include <map>
#include <string>

#include "framework/sim/server/node.hpp"

namespace redlease::sim {

/// Checks the rules that a server keeps by itself: the order of the queue, the expiries of shares and fences, and who
/// may extend a lease or replace the record of a job or a fenced value. It compares what a server has stored before and
/// after each command.
///
/// A client can tell that these rules were broken only while nothing else goes wrong. What one server does in one step
/// does not depend on the network or on the clients' clocks, so this check goes on during all faults.
class WriteCheck {
 public:
  /// Whether a key can have come from a server with another clock. A migration adapts the expiry of the key to the new
  /// clock, but not the expiries of the shares inside it.
  enum class Clocks : bool { agree, may_differ };

  /// `fence_retention` is the shortest that any Client has.
  explicit WriteCheck(Duration fence_retention) : fence_retention_(fence_retention) {}

  /// Call it for all changes of a server's data, also those by replication and migration.
  void on_changes(Node&, const Changes&, Clocks);
  /// If the server has this token's lease, the helper key `meta` must last at least as long there.
  void check_meta(Node&, const std::string& name, std::string_view token);

 private:
  void remember_arrivals(const Entry& queue);

  const Duration fence_retention_;
  // A copy of each server's keys. The run_id tells the servers apart, since a restart may lose the data unannounced.
  std::map<std::string, Keyspace> copies_;
  // The earliest arrival that any queue has had for each token. A waiter keeps its position if its entry is lost.
  std::map<std::string, double, std::less<>> arrivals_;
};

}  // namespace redlease::sim
