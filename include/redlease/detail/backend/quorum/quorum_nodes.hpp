#pragma once
// The servers of a quorum: who they are, and whose replies count. No I/O.
#include <atomic>
#include <cstddef>
#include <deque>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/server_config.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// What a server says of itself when a connection is made.
struct NodeIdentity {
  std::string run_id;   // new with each start; empty: it does not say
  std::string primary;  // of a replica: its primary
  Millis uptime{};
  bool loading{false};      // it is still reading its data
  bool append_only{false};  // it writes an append-only file
  bool forgets{true};       // a restart after this run may lose leases. read() does not know it

  // From the reply to INFO.
  static NodeIdentity read(std::string_view info);
};

// Thread-safe.
class QuorumNodes {
 public:
  // `quarantine`: how long a server that has restarted grants nothing. 0: off, and INFO is not needed.
  QuorumNodes(std::vector<ServerConfig>, Millis quarantine);

  std::size_t size() const noexcept { return nodes_.size(); }
  Millis quarantine() const noexcept { return quarantine_; }
  const ServerConfig& endpoint(std::size_t node) const noexcept { return nodes_[node].endpoint; }
  const std::string& server(std::size_t node) const noexcept { return endpoint(node).display; }

  // A new connection has reached this server. A replica is refused. Two URLs that lead to one server (twins) have no
  // vote. The token must close the connection: it stops when the URL leads to another server, whose vote the replies of
  // this one would count as.
  Result<std::stop_token> admit(std::size_t node, const NodeIdentity&, Deadline now);
  void on_unreachable(std::size_t node);
  // Closes the connections of twins, at most once a second. They may lead to two servers by now, and only a new
  // connection shows that.
  void recheck_twins(Deadline now);
  // Notes that this server was running at that time. If its run_id changes, it has restarted since.
  void on_alive(std::size_t node, Deadline at) noexcept;

  // Why this server's replies do not count, or why it grants nothing now. Empty: they count.
  std::optional<Error> no_vote(std::size_t node) const;
  std::optional<Error> quarantined(std::size_t node, Deadline now) const;

 private:
  struct Node {
    explicit Node(ServerConfig at) : endpoint(std::move(at)) {}
    const ServerConfig endpoint;
    std::string run_id{};
    bool forgets{false};             // whether a restart after this run may lose leases
    std::atomic<Deadline> seen{};    // when this run was last connected to, or replied
    std::stop_source connections{};  // closes them
    std::atomic<Deadline> quarantined_until{Deadline::min()};
    std::atomic<std::size_t> same_as;  // the number of its twin; size(): none
  };

  // Notes which run of a server the URL leads to (empty: nobody knows), and which URLs have a vote.
  void leads_to(Node&, const std::string& run_id) REDLEASE_REQUIRES(mutex_);

  const Millis quarantine_;
  std::deque<Node> nodes_;  // never moved. The mutex guards run_id, forgets and connections
  Mutex mutex_;
  Deadline next_recheck_ REDLEASE_GUARDED_BY(mutex_){Deadline::min()};
};

}  // namespace redlease::inline v0::detail
