#pragma once
#include <memory>
#include <string>
#include <string_view>

#include "../../wire/connection.hpp"
#include "redis_node.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0::detail {

// An acquire that may have been executed, and its connection, which is null or dead if it broke.
class RedisDoubt final : public Doubt {
 public:
  // `queue_entry`: the waiter's QueueEntry; empty if this is no waiter. `several`: see Doubt.
  RedisDoubt(RedisNode&, std::unique_ptr<Connection>, const AcquireRequest&, Deadline refused_after,
             std::string queue_entry = {}, bool several = false);
  RedisDoubt(const RedisDoubt&) = delete;
  RedisDoubt& operator=(const RedisDoubt&) = delete;
  // Sends the withdrawal behind the request, unless there is nothing to withdraw.
  ~RedisDoubt() override;
  bool can_retry() noexcept override;
  Released withdraw(const Limits&) override;
  void abandon() noexcept override;
  Deadline refused_after() const noexcept override { return refused_after_; }
  Acquisition retry(const AcquireRequest&, const Limits&) override;
  std::string_view queue_entry() const noexcept override { return queue_entry_; }
  bool several() const noexcept override { return several_ || !queue_entry_.empty(); }

 private:
  // Written to the connection's frame.
  const std::string& withdrawal();
  Released withdraw_behind(const Limits&);
  Released withdraw_elsewhere(const Limits&);
  // Whether this answer to a withdrawal on another connection is final. The withdrawal may have overtaken the acquire,
  // so "not held" is final only if it was sent after the time from which the server refuses the acquire.
  bool is_final(const Released&, Deadline sent) noexcept;

  RedisNode& node_;
  Pool& pool_;  // looked up once, since that may need memory
  std::unique_ptr<Connection> connection_;
  const std::string key_, token_;
  const Deadline refused_after_;
  const Millis op_timeout_;
  std::string queue_entry_;
  const bool several_;
  bool ended_{false};  // the destructor has nothing to withdraw
};

// A grant counts once enough replicas have it. If too few do, gives it back and returns the error. The last three are
// those of earlier requests with this token that were not answered: see RedisDoubt.
Acquisition acknowledged(RedisNode&, const AcquireRequest&, Acquisition, const Limits&,
                         Deadline refused_after = Deadline::min(), const std::string& queue_entry = {},
                         bool several = false);
// Gives back a lease that too few replicas have. Returns the error, or a Doubtful if that fails.
Acquisition given_back(std::unique_ptr<Doubt>, Error too_few, const Limits&);

}  // namespace redlease::inline v0::detail
