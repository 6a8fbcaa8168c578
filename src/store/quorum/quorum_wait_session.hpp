#pragma once
#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "../redis/inbox.hpp"
#include "quorum_state.hpp"
#include "redlease/store/wait_session.hpp"

namespace redlease::inline v0::detail {

// Waits for a lease at a quorum: asks again and again, and sooner if one of the servers tells of a release.
class QuorumWaitSession final : public WaitSession {
 public:
  QuorumWaitSession(LeaseStore&, QuorumState&, const AcquireRequest&);
  QuorumWaitSession(const QuorumWaitSession&) = delete;
  QuorumWaitSession& operator=(const QuorumWaitSession&) = delete;
  ~QuorumWaitSession() override;

  const OwnerToken& token() const noexcept override { return asks_->token(); }
  bool has_queue() const noexcept override { return false; }
  bool has_inbox() const noexcept override { return false; }
  LeaseClock::duration round_trip() const noexcept override { return asks_->round_trip(); }
  Answer ask(Ask how, Millis lifetime, const Limits& limits) override { return asks_->ask(how, lifetime, limits); }
  Subscribed subscribe(const Limits&) override { return Subscribed::refused; }
  Heard listen(const Limits&) override;
  Released leave(const Limits& limits) override { return asks_->leave(limits); }
  Deadline refused_after() const noexcept override { return asks_->refused_after(); }
  std::unique_ptr<Doubt> doubt() override { return asks_->doubt(); }

 private:
  bool subscribe_somewhere(const Limits&);

  QuorumState& state_;
  const std::string channel_;
  const Millis op_timeout_;
  const std::unique_ptr<WaitSession> asks_;
  const bool may_subscribe_;
  std::optional<Subscription> subscription_;
  std::size_t next_node_;
  Deadline subscribe_at_{Deadline::min()};
};

}  // namespace redlease::inline v0::detail
