#include "redlease/store/redis_store.hpp"

#include <utility>
#include <variant>

#include <fmt/format.h>
#include "../../base/address_text.hpp"
#include "../../base/fence_retention.hpp"
#include "fenced_set_command.hpp"
#include "inspect_command.hpp"
#include "redis_batch_executor.hpp"
#include "redis_doubt.hpp"
#include "redis_node.hpp"
#include "redis_wait_session.hpp"
#include "release_command.hpp"
#include "renew_command.hpp"

namespace redlease::inline v0 {
using namespace detail;

struct RedisStore::State {
  Acquisition acquire(const AcquireRequest& request, const Limits& limits) {
    RedisNode::Asked asked = node.ask(request, limits, Pool::Turn::last);
    Acquisition& outcome = asked.answer.outcome;
    if (auto* error = std::get_if<Error>(&outcome)) *error = named("acquire", request.key, std::move(*error));
    if (auto* doubtful = std::get_if<Doubtful>(&outcome)) {
      // First, so that the request is withdrawn if there is no memory for the rest.
      doubtful->doubt = std::make_unique<RedisDoubt>(node, std::move(asked.owing), request, asked.answer.refused_after);
      doubtful->error = named("acquire", request.key, std::move(doubtful->error));
    }
    return acknowledged(node, request, std::move(outcome), limits);
  }
  Released release(const ReleaseCommand& command, const Limits& limits) {
    Released released = node.run(command, limits);
    if (released.unheard) {
      node.inboxes().refused(
          named("release", command.key(),
                {Errc::denied, fmt::format("{} refuses PUBLISH or PUBSUB NUMSUB (by ACL, or they are renamed), so the "
                                           "next in the queue is not told; its turn is kept until it asks",
                                           node.server())}));
    }
    return released;
  }

  RedisNode node;
};

RedisStore::RedisStore(Endpoint endpoint, std::size_t max_connections, std::shared_ptr<Observer> observer,
                       const Clock& clock, std::size_t max_inboxes, unsigned acks, bool on_disk, Millis fence_retention)
    : state_(new State{{with_display(std::move(endpoint)),
                        max_connections,
                        std::move(observer),
                        clock,
                        max_inboxes,
                        {acks, on_disk},
                        checked_retention(fence_retention)}}) {}

RedisStore::~RedisStore() = default;

RedisNode& RedisStore::node() const noexcept { return state_->node; }

std::string_view RedisStore::server() const noexcept { return state_->node.server(); }

Acquisition RedisStore::acquire(const AcquireRequest& request, const Limits& limits) {
  return state_->acquire(request, limits);
}

Renewal RedisStore::renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  return node().renew({key, token, ttl}, meta_refresh(ttl), limits);
}

Renewal RedisStore::adopt(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  const AdoptCommand command(node().retention(), key, token, ttl);
  return node().confirmed(node().run(command, limits), AdoptCommand::verb, {key, token, ttl}, limits);
}

Released RedisStore::release(std::string_view key, std::string_view token, const Limits& limits) {
  return state_->release({node().retention(), key, token, Leaving::release}, limits);
}

Released RedisStore::hand_over(std::string_view key, std::string_view token, const Limits& limits) {
  return state_->release({node().retention(), key, token, Leaving::hand_over}, limits);
}

Released RedisStore::release_after(std::string_view key, std::string_view token, Millis min_hold,
                                   const Limits& limits) {
  return state_->release({node().retention(), key, token, Leaving::release, {}, min_hold}, limits);
}

Result<LeaseInfo> RedisStore::inspect(std::string_view key, const Limits& limits) {
  return state_->node.run(InspectCommand(key), limits);
}

Result<bool> RedisStore::break_lease(std::string_view key, const Limits& limits) {
  return state_->node.run(BreakCommand(node().retention(), key), limits, AfterDoubt::tell);
}

Result<Fenced> RedisStore::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                      const Limits& limits) {
  return state_->node.run(FencedSetCommand(key, value, fence), limits, AfterDoubt::tell);
}

Result<Unit> RedisStore::ping(const Limits& limits) { return state_->node.ping(limits); }

std::unique_ptr<BatchExecutor> RedisStore::batch_executor() {
  return std::make_unique<RedisBatchExecutor>(node().dialer(), node().clock(), node().acks(), node().retention());
}

std::unique_ptr<WaitSession> RedisStore::wait_session(const AcquireRequest& request) {
  return std::make_unique<RedisWaitSession>(node(), request);
}

}  // namespace redlease::inline v0
