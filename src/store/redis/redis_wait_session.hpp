#pragma once
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "../../wire/connection.hpp"
#include "inboxes.hpp"
#include "redis_node.hpp"
#include "redlease/store/wait_session.hpp"

namespace redlease::inline v0::detail {

// A waiter at a Redis server. Its token, its place and the name of its inbox stay the same from the first request to
// the last.
class RedisWaitSession final : public WaitSession {
 public:
  RedisWaitSession(RedisNode&, const AcquireRequest&);
  // Continues `former` at the node of a cluster that has the lease now. The inbox has another name there. The queue's
  // entry with the former name is skipped, since nobody is subscribed to it.
  RedisWaitSession(RedisNode&, const RedisWaitSession& former);
  RedisWaitSession(const RedisWaitSession&) = delete;
  RedisWaitSession& operator=(const RedisWaitSession&) = delete;
  ~RedisWaitSession() override;

  const OwnerToken& token() const noexcept override { return token_; }
  bool has_queue() const noexcept override { return true; }
  bool has_inbox() const noexcept override { return inbox_ != nullptr; }
  LeaseClock::duration round_trip() const noexcept override { return pool_.round_trip(); }
  Answer ask(Ask, Millis lifetime, const Limits&) override;
  Subscribed subscribe(const Limits&) override;
  Heard listen(const Limits&) override;
  Released leave(const Limits&) override;
  Deadline refused_after() const noexcept override;
  std::string_view queue_entry() const noexcept override { return queue_entry_; }
  std::unique_ptr<Doubt> doubt() override;
  // Whether the server refused the latest request for lack of a permission or a command.
  bool refused() const noexcept { return refused_; }

 private:
  AcquireAnswer question(Ask, Millis lifetime, const Limits&);
  Answer answer(AcquireAnswer, const Limits&);
  bool owes() noexcept;
  void saw_unanswered(std::unique_ptr<Connection>, Deadline refused_after) noexcept;

  RedisNode& node_;
  Pool& pool_;  // both are looked up once, since that may need memory
  Inboxes& inboxes_;
  AcquireRequest request_;
  const OwnerToken token_{OwnerToken::generate()};
  std::string queue_entry_;  // contains the inbox's name, once there is one
  std::int64_t arrival_{0};
  std::unique_ptr<Inbox> inbox_;
  bool hears_{inbox_ != nullptr};                 // the inbox is connected, as far as we know
  std::unique_ptr<Connection> owing_;             // has requests that are not answered yet
  Deadline refused_after_{Deadline::min()};       // of the requests on owing_
  Deadline lost_refused_after_{Deadline::min()};  // of requests whose connection is lost
  bool in_queue_{false};
  bool no_queue_{false};  // this user may not use the queue, or its key has another type
  bool refused_{false};
  bool in_doubt_{false};  // the latest request was sent and not answered
  bool probing_{false};   // the latest request also probed PUBLISH
};

}  // namespace redlease::inline v0::detail
