#pragma once
// The servers of a quorum: how to reach them, and whose answers count.
#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "../../base/mutex.hpp"
#include "../../wire/connection.hpp"
#include "../../wire/dialer.hpp"
#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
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
  QuorumNodes(std::vector<Endpoint>, Millis quarantine, Millis retention);

  std::size_t size() const noexcept { return nodes_.size(); }
  Millis quarantine() const noexcept { return quarantine_; }
  Millis retention() const noexcept { return retention_; }
  // For messages: "quorum:redis://a:6379/0,redis://b:6379/0,…".
  const std::string& name() const noexcept { return name_; }
  const std::string& server(std::size_t node) const noexcept { return nodes_[node].dialer.server(); }
  Dialer& dialer(std::size_t node) noexcept { return nodes_[node].dialer; }

  // Connects and asks the server who it is. A replica is refused. Two URLs that lead to one server have no vote. When a
  // URL leads to another server than before, the connections to the former one are closed: its answers would count as
  // those of the new one.
  Result<std::unique_ptr<Connection>> open(std::size_t node, const Limits&);
  // Closes the connections of the URLs without a vote, at most once a second. They may lead to two servers by now, and
  // only a new connection shows that.
  void look_again();
  // Notes that this server was running at that time. If its run_id changes, it has restarted since.
  void heard(std::size_t node, Deadline at) noexcept;

  // Why this server's answers do not count, or why it grants nothing now. Empty: they count.
  std::optional<Error> no_vote(std::size_t node) const;
  std::optional<Error> quarantined(std::size_t node) const;

  // Leases to be given back at a server later. take_owed() returns those that are due and have not expired.
  struct Owed {
    std::string key, token;
    Deadline due, over;
  };
  void owe(std::size_t node, Owed) noexcept;
  bool owes(std::size_t node, Deadline now) const noexcept { return nodes_[node].owes_at.load() <= now; }
  std::deque<Owed> take_owed(std::size_t node, Deadline now);

 private:
  struct Node {
    explicit Node(Endpoint endpoint) : dialer(std::move(endpoint)) {}

    Dialer dialer;
    std::string run_id{};
    bool forgets{false};             // whether a restart after this run may lose leases
    std::atomic<Deadline> seen{};    // when this run was last connected to, or answered
    std::stop_source connections{};  // closes them
    std::atomic<Deadline> quarantined_until{Deadline::min()};
    std::atomic<std::size_t> same_as;                // the number of another node that is the same server; size(): none
    std::atomic<Deadline> owes_at{Deadline::max()};  // when the first of `owed` is due
    std::deque<Owed> owed{};
  };

  // The run_id is empty if the server does not report it and the quarantine is 0.
  Result<NodeIdentity> identify(std::size_t node, Connection&, const Limits&);
  std::optional<Error> admit(std::size_t node, const NodeIdentity&, Connection&);
  // Notes which run of a server the URL leads to (empty: nobody knows), and which URLs have a vote.
  void leads_to(Node&, const std::string& run_id) REDLEASE_REQUIRES(mutex_);
  void free_twin(std::size_t node);

  const Millis quarantine_, retention_;
  std::string name_;
  std::deque<Node> nodes_;  // never moved. The mutex guards run_id, forgets, connections and owed
  mutable Mutex mutex_;
  Deadline looks_at_ REDLEASE_GUARDED_BY(mutex_){Deadline::min()};
};

}  // namespace redlease::inline v0::detail
