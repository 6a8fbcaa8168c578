#pragma once
// The servers of a quorum keep no queue of waiters, so the waiters of one Client queue in the process. For each name,
// only the first of them competes with other Clients; if all did, they would split the servers' votes among themselves.
// The first waiter polls, and sends its next request sooner when a server announces a release by pub/sub.
//
// QuorumBackend owns the queues, and uses them under its loop's lock.
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "redlease/detail/backend/quorum/fan_out.hpp"
#include "redlease/detail/backend/waiter.hpp"

namespace redlease::inline v0::detail {

class LocalQueues {
 public:
  explicit LocalQueues(QuorumServers&);
  ~LocalQueues();

  // Appends the waiter to the queue of the lease that it wants. The waiter leaves the queue when its Mailbox, the
  // object through which it is woken, is destroyed.
  void attach(Waiter&);
  // Returns when the waiter may send its first request. While other waiters are ahead, that is Deadline::max(), and the
  // waiter is woken once it is the first.
  Deadline turn_of(const Waiter&);

  // Called before this Client sends a release. It delays the next request of our own first waiter, so that other
  // Clients get a turn. A busy Client could otherwise keep the lease among its own threads for ever.
  void on_releasing(std::string_view key) noexcept;
  // Called when a server has announced our release to waiting Clients. If this Client begins a new wait for the name
  // right away, that wait is delayed briefly, so that the others go first.
  void on_released_to_waiters(std::string_view key);

 private:
  struct Queue;
  class Ticket;
  // A name that this Client has just released, and the time until which it lets other Clients go first.
  struct Yield {
    std::size_t key_hash;
    Deadline until;
  };

  void drop_expired_yields() noexcept;
  Task<void> listen(Queue&, std::size_t server);
  void on_announcement(Queue&, std::string_view subscribers);
  LeaseClock::duration round_trip() noexcept;
  LeaseClock::duration yield_time() noexcept;

  QuorumServers& servers_;
  std::map<std::string, std::unique_ptr<Queue>, std::less<>> queues_;
  std::deque<Yield> yields_;  // the released names for which nobody in this Client was waiting, oldest first
};

}  // namespace redlease::inline v0::detail
