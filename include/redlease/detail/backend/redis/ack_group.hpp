#pragma once
#include <cstddef>
#include <list>
#include <optional>

#include "redlease/detail/backend/redis/replica_acks.hpp"
#include "redlease/detail/resp/link.hpp"

namespace redlease::inline v0::detail {

// Waits until replicas and disks have leases. WAIT blocks its connection, so this has connections of its own, and one
// WAIT serves all leases that have collected since the last (group commit).
class AckGroup {
 public:
  // `clock`: of AckedLease::counted_from. Both references must outlive it.
  AckGroup(Dialer& dialer, const Clock& clock, const Acks& acks) : dialer_(dialer), clock_(clock), acks_(acks) {}

  // Empty: they have the lease, with the ttl that it was given. Leaves some of the time for giving it back.
  // Corrects AckedLease::counted_from to what the acknowledged expiry proves.
  Task<std::optional<Error>> wait(AckedLease&, const Cancellation&);

 private:
  struct Member;
  using Members = IntrusiveList<Member>;
  struct Channel {
    explicit Channel(Dialer& dialer) : link(dialer, {.max_draining = 0}) {}
    Link link;
    TaskGroup task;
  };

  void start_channel();
  Task<void> serve(Link&);
  Task<void> commit(Link&);
  void on_touched(Member&, const Reply&) const;

  Dialer& dialer_;
  const Clock& clock_;
  const Acks acks_;
  Members pending_;
  bool collecting_{false};  // a channel will take them in the next turn
  std::list<Channel> channels_;
};

}  // namespace redlease::inline v0::detail
