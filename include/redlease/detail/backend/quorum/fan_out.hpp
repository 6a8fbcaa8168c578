#pragma once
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

// Servers of a quorum, a bit for each.
using ServerSet = std::uint32_t;
inline constexpr ServerSet all_servers = ~0U;
constexpr ServerSet only(std::size_t server) noexcept { return 1U << server; }

// The servers of a quorum, as one loop uses them.
class QuorumServers {
 public:
  QuorumServers(Loop&, QuorumNodes&, NodeConfig);

  std::size_t size() const noexcept { return routers_.size(); }
  SingleRouter& operator[](std::size_t server) noexcept { return *routers_[server]; }

  // Begins a call. Waits a moment for servers that are being connected to: if a lease reached only a bare majority, the
  // failure of one server would end it, and a release would leave it at the server that reconnects last.
  Task<void> connect(const Cancellation&);
  // Begins an acquire. Waits until a majority of the servers would admit its requests: if each server
  // chose among the waiting calls by itself, few would get a majority. In quorum_admission.ipp.
  Task<std::optional<Error>> admit(const Cancellation&);
  // Whether the server has failed lately, while a majority is connected. Then no call waits for it.
  bool is_skipped(std::size_t server) noexcept;
  // The median of upper bounds of the servers' clocks, in microseconds; 0: none is known.
  std::int64_t server_time() noexcept;

  Loop& loop;
  QuorumNodes& nodes;

 private:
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

// Concurrent requests to the servers of a quorum, one at a time to each. Destroying it abandons those that are pending,
// so none of them is sent afterwards.
class FanOut {
 public:
  using Encode = FunctionRef<void(Encoder&, std::size_t server)>;
  struct Result : Execution {
    std::size_t index{0};  // of the server
  };

  // `command`: all but its `encode`.
  FanOut(QuorumServers&, const Command& command, Cancellation);

  // `encode` must outlive the request. Its former result is no longer valid.
  void send(std::size_t server, Encode encode) { send(server, encode, command_.priority); }
  void send(std::size_t server, Encode, Link::Priority);
  void send_all(Encode, ServerSet = all_servers);
  // The next result. Null: none is pending, or none has come by then. A request that got no reply within the limits
  // has none, so its vote stays open.
  Task<Result*> next(Deadline until = Deadline::max());
  void cancel() noexcept;

  // Whether next() would return a result at once.
  bool has_result() const noexcept { return finished_ != 0; }
  bool is_pending(std::size_t server) const noexcept { return ((running_ | finished_) & only(server)) != 0; }
  Deadline deadline() const noexcept { return cancellation_.deadline; }
  ServerSet running() const noexcept { return running_; }
  // That of the latest request to the server; 0: none was sent.
  std::uint64_t connection(std::size_t server) const noexcept { return connections_[server]; }
  Deadline refused_after() const noexcept { return refused_after_; }
  // The servers that may still execute their latest request.
  ServerSet unanswered() const noexcept { return unanswered_; }

 private:
  Task<void> run(std::size_t server, Encode, Link::Priority);

  QuorumServers& servers_;
  const Command command_;
  const Cancellation cancellation_;
  std::vector<Result> results_;
  std::array<std::uint64_t, max_nodes> connections_{};
  ServerSet running_{0}, finished_{0}, unanswered_{0};
  Deadline refused_after_{Deadline::min()};
  Signal changed_;
  TaskGroup tasks_;
};

}  // namespace redlease::inline v0::detail
