#pragma once
// Decides which servers ("nodes") of a quorum may vote. A majority proves nothing in two cases:
//
// - A server has restarted and forgotten a lease that is still held. It could help a second client to a majority. So it
//   is put in quarantine: it grants nothing until all leases from before the restart have expired.
// - Two URLs lead to the same server, which would then vote twice. Neither of these duplicates gets a vote.
//
// QuorumDialer reports what it learns from each new connection, and the backend checks here before it sends a request.
// The Client's two event loops share one QuorumNodes, so it is thread-safe. It does no I/O.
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
  std::string run_id;   // a random ID that changes with each start, or empty if the server reports none
  std::string primary;  // the address of the server's primary, or empty if the server is not a replica
  Millis uptime{};

  // Parses the reply to INFO.
  static NodeIdentity read(std::string_view info);
};

class QuorumNodes {
 public:
  // `quarantine` is how long a restarted server grants nothing. With 0, servers grant at once and need not allow INFO.
  QuorumNodes(std::vector<ServerConfig>, Millis quarantine);

  std::size_t size() const noexcept { return nodes_.size(); }
  Millis quarantine() const noexcept { return quarantine_; }
  const ServerConfig& endpoint(std::size_t node) const noexcept { return nodes_[node].endpoint; }
  const std::string& server(std::size_t node) const noexcept { return endpoint(node).display; }

  // Records which server a new connection has reached. If that server has started recently, this begins its quarantine,
  // during which it grants nothing. Returns an error for a replica, which is not an independent server.
  //
  // The caller must close the connection when the returned stop token is stopped. That happens when the URL turns out
  // to lead to another server. If the connection stayed open, the former server's replies would count as votes of the
  // new server.
  Result<std::stop_token> admit(std::size_t node, const NodeIdentity&, Deadline now);
  // Records that an attempt to connect to this server has failed.
  void on_unreachable(std::size_t node);
  // Closes the connections of URLs that lead to the same server, at most once a second. Somebody may have corrected the
  // addresses in the meantime, and only a new connection would show that.
  void recheck_duplicates(Deadline now);
  // Records that this server was still running at the time `at`. If the server restarts later, its uptime cannot be
  // longer than the time since `at`, whatever uptime it reports.
  void on_alive(std::size_t node, Deadline at) noexcept;

  // Returns an error if this server has no vote because two URLs lead to it, and nothing otherwise.
  std::optional<Error> no_vote(std::size_t node) const;
  // Returns an error if this server must not grant leases yet because it has started recently, and nothing otherwise.
  std::optional<Error> quarantined(std::size_t node, Deadline now) const;

 private:
  struct Node {
    explicit Node(ServerConfig at) : endpoint(std::move(at)) {}
    const ServerConfig endpoint;
    std::string run_id{};
    std::atomic<Deadline> seen{};    // the latest time at which the server is known to have been running
    std::stop_source connections{};  // A stop request closes the connections to this server.
    std::atomic<Deadline> quarantined_until{Deadline::min()};
    std::atomic<std::size_t> same_as;  // the index of another URL that leads to this server, or size() if none does
  };

  // Records which server process a URL leads to, and works out anew which URLs are duplicates. An empty `run_id` means
  // that the process is unknown.
  void set_run_id(Node&, const std::string& run_id) REDLEASE_REQUIRES(mutex_);

  const Millis quarantine_;
  // This is a deque because a Node cannot be moved. mutex_ guards each Node's run_id and connections.
  std::deque<Node> nodes_;
  Mutex mutex_;
  Deadline next_recheck_ REDLEASE_GUARDED_BY(mutex_){Deadline::min()};
};

}  // namespace redlease::inline v0::detail
