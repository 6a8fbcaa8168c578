#pragma once
// With ClientOptions::acks, a grant, a renewal or a write counts only once replicas have it. AckGroup waits for that
// confirmation. Each Node has one, which RedisBackend uses under its loop's lock.
#include <cstddef>
#include <list>
#include <optional>

#include "redlease/detail/backend/redis/replica_acks.hpp"
#include "redlease/detail/resp/link.hpp"

namespace redlease::inline v0::detail {

// The command WAIT blocks its connection, so this class has connections of its own. WAIT also covers only what its own
// connection has written, so each lease is first "touched": touch.lua writes it again, unchanged. One WAIT serves all
// leases that have collected since the previous one (group commit).
class AckGroup {
 public:
  // `clock` is the clock that measures leases. It and the dialer must outlive this object.
  AckGroup(Dialer& dialer, const Clock& clock, unsigned acks) : dialer_(dialer), clock_(clock), acks_(acks) {}

  // Returns no error if the replicas have confirmed the lease with its ttl. The wait normally ends before the deadline,
  // so that an unconfirmed grant can still be released. If the key turns out to expire earlier than expected, this
  // function makes AckedLease::counted_from earlier by the same amount.
  Task<std::optional<Error>> wait(AckedLease&, const Cancellation&);

 private:
  struct Member;
  using Members = IntrusiveList<Member>;
  // A connection for WAIT, and the task that uses it.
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
  const unsigned acks_;
  Members pending_;         // the callers whose leases are not yet part of a WAIT on any connection
  bool collecting_{false};  // a Channel's task has started, and will take `pending_` in the loop's next turn
  std::list<Channel> channels_;
};

}  // namespace redlease::inline v0::detail
