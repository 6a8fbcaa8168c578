#pragma once
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "redlease/detail/backend/quorum/fan_out.hpp"
#include "redlease/detail/backend/waiter.hpp"

namespace redlease::inline v0::detail {

// The waiters of one Client at a quorum, whose servers keep no queue. For each name only the first competes with other
// Clients. It polls, and sends its request sooner when a server announces a release.
class LocalQueues {
 public:
  explicit LocalQueues(QuorumServers&);
  ~LocalQueues();

  // These two are as in Backend.
  void attach(Waiter&);
  Deadline turn_of(const Waiter&);

  // A Client that has released a lease lets the waiters of other Clients go first.
  void on_releasing(std::string_view key) noexcept;
  void on_released_to_waiters(std::string_view key);

 private:
  struct Queue;
  class Ticket;
  struct Yield {
    std::size_t key_hash;
    Deadline until;
  };

  Task<void> listen(Queue&, std::size_t server);
  void on_announcement(Queue&, std::string_view subscribers);
  LeaseClock::duration round_trip() noexcept;
  LeaseClock::duration yield_time() noexcept;

  QuorumServers& servers_;
  std::map<std::string, std::unique_ptr<Queue>, std::less<>> queues_;
  std::deque<Yield> yields_;  // for names without a queue; the oldest first
};

}  // namespace redlease::inline v0::detail
