#pragma once
// How the quorum backend reaches its servers. QuorumServers owns the connections, and FanOut sends one operation's
// requests over them in parallel. Each of a Client's two event loops has its own QuorumServers, and both classes are
// used only under that loop's lock.
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "redlease/detail/backend/quorum/quorum_nodes.hpp"
#include "redlease/detail/backend/redis/execute.hpp"
#include "redlease/detail/plan/quorum_round.hpp"

namespace redlease::inline v0::detail {

// A set of a quorum's servers, in which bit i stands for the server with index i.
using ServerSet = std::uint32_t;
inline constexpr ServerSet all_servers = ~0U;
constexpr ServerSet only(std::size_t server) noexcept { return 1U << server; }

// One event loop's connections to all servers of a quorum.
class QuorumServers {
 public:
  QuorumServers(Loop&, QuorumNodes&, NodeConfig);

  std::size_t size() const noexcept { return routers_.size(); }
  SingleRouter& operator[](std::size_t server) noexcept { return *routers_[server]; }

  // Starts connecting to the servers that have no connection, and waits up to 100 ms for those connections. Each
  // operation begins with this. An operation ends as soon as a majority has replied, so without this wait the servers
  // that connect last would never get the request. A new lease might then have only a bare majority, so that the
  // failure of one server could end it. And a release would leave the key behind at those servers.
  Task<void> connect(const Cancellation&);
  // Calls connect(), and then holds an acquire back while the quorum is overloaded (quorum_admission.ipp). Returns
  // nothing once the acquire may be sent, or an error if the deadline passes or a stop is requested while it waits.
  Task<std::optional<Error>> admit(const Cancellation&);
  // Whether requests to this server should fail at once instead of waiting for a connection. They should if this
  // server's connection has failed while a majority of the servers is still connected.
  bool is_skipped(std::size_t server) noexcept;
  // Returns how many servers' Links fulfil the predicate, after reading what has arrived on their connections.
  std::size_t count_links(bool (Link::*predicate)() const noexcept) noexcept;
  // Estimates the servers' current time in microseconds, or returns 0 if no server's clock is known yet. It takes the
  // median, so that a minority of wrong clocks does not spoil the estimate.
  std::int64_t server_time() noexcept;

  Loop& loop;
  QuorumNodes& nodes;

 private:
  // An acquire that admit() is holding back because the servers are overloaded.
  struct Waiting : ListHook<> {
    Waiting(Loop& loop, const RequestTime& of) : time(of), turn(loop) {}
    const RequestTime time;
    Signal turn;
  };
  Link* overloaded_link(const RequestTime&, bool may_probe) const noexcept;
  Waiting* next_waiting() const noexcept;
  void wake_next() const noexcept;

  IntrusiveList<Waiting> waiting_;
  std::vector<std::unique_ptr<SingleRouter>> routers_;
};

// Sends requests to several servers in parallel, and returns their results as they arrive. Each server may have one
// request at a time. Destroying the FanOut cancels the pending requests, so none of them is sent afterwards.
class FanOut {
 public:
  using Encode = FunctionRef<void(Encoder&, std::size_t server)>;
  struct Result : Execution {
    std::size_t index{0};  // the index of the server that this result comes from
  };

  // `command` has the settings of all requests. Its `encode` member is ignored, since send() supplies that.
  FanOut(QuorumServers&, const Command& command, Cancellation);

  // Sends a request to one server. `encode` must outlive the request. This invalidates the server's previous Result.
  void send(std::size_t server, Encode encode) { send(server, encode, command_.priority); }
  void send(std::size_t server, Encode, Link::Priority);
  void send_all(Encode, ServerSet = all_servers);
  // Waits for the next result. Returns null if no request is pending, or if no result has arrived by `until`. A request
  // that was sent but timed out or was cancelled yields no result, so callers count its server as not having voted.
  Task<Result*> next(Deadline until = Deadline::max());
  void cancel() noexcept;

  // Whether next() would return a result at once.
  bool has_result() const noexcept { return finished_ != 0; }
  bool is_pending(std::size_t server) const noexcept { return ((running_ | finished_) & only(server)) != 0; }
  Deadline deadline() const noexcept { return cancellation_.deadline; }
  bool is_stopped() const noexcept { return cancellation_.stop.stop_requested(); }
  ServerSet running() const noexcept { return running_; }
  // Returns the ID of the connection on which the latest request to this server was sent, or 0 if none was sent.
  std::uint64_t connection(std::size_t server) const noexcept { return connections_[server]; }
  // Returns the time after which the servers reject these requests as too late, should they still arrive.
  Deadline refused_after() const noexcept { return refused_after_; }
  // Returns the servers that have not replied to their latest request, and so may still execute it.
  ServerSet unanswered() const noexcept { return unanswered_; }

 private:
  Task<void> run(std::size_t server, Encode, Link::Priority);

  QuorumServers& servers_;
  const Command command_;
  const Cancellation cancellation_;
  std::vector<Result> results_;
  std::array<std::uint64_t, max_nodes> connections_{};
  ServerSet running_{0};   // the servers whose request has not ended yet
  ServerSet finished_{0};  // the servers with a result that next() has not returned yet
  ServerSet unanswered_{0};
  Deadline refused_after_{Deadline::min()};
  Signal changed_;
  TaskGroup tasks_;
};

}  // namespace redlease::inline v0::detail
