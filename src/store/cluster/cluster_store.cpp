#include "redlease/store/cluster_store.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>

#include "../../base/address_text.hpp"
#include "../../base/fence_retention.hpp"
#include "../../os/fork.hpp"
#include "../../wire/credential_cache.hpp"
#include "../../wire/resp.hpp"
#include "../redis/redis_node.hpp"
#include "../redis/release_command.hpp"
#include "cluster_batch_executor.hpp"
#include "cluster_doubt.hpp"
#include "cluster_nodes.hpp"
#include "cluster_wait_session.hpp"
#include "route.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

// How long a release tries to hand the lease on while its slot is moving. Most slots need less.
constexpr Millis patience_to_hand_over{500};

ClusterTerms with_nodes(ClusterTerms terms) {
  if (terms.seeds.cluster.empty()) throw std::invalid_argument("redlease: a cluster needs the address of a node");
  return terms;
}

}  // namespace

struct ClusterStore::State {
  explicit State(const ClusterTerms& terms)
      : name(terms.seeds.display), nodes([terms] { return new ClusterNodes(terms); }) {}

  // Calls `call` with the store of the node that has the key.
  template <class Call>
  auto at_owner(std::string_view verb, std::string_view key, const Limits& limits, Call call,
                Deadline follow_from = Route::never) {
    using Answer = std::invoke_result_t<Call, LeaseStore&>;
    if (auto unfit = unfit_for_cluster(verb, key)) return not_done<Answer>(*std::move(unfit));
    Route route(nodes.get(), verb, key, limits, follow_from);
    return along(route, [&](ClusterNode& node) { return call(node.store(route.asking())); });
  }

  template <class Call>
  Released release(std::string_view key, std::string_view token, const Limits& limits, Call call);

  const std::string name;
  PerProcess<ClusterNodes> nodes;
};

ClusterStore::ClusterStore(Endpoint endpoint, std::size_t max_connections, std::shared_ptr<Observer> observer,
                           const Clock& clock, std::size_t max_inboxes, unsigned acks, bool on_disk,
                           Millis fence_retention)
    : state_(new State(
          with_nodes({with_credential_cache(with_display(std::move(endpoint))), max_connections, std::move(observer),
                      &clock, max_inboxes, acks, on_disk, checked_retention(fence_retention)}))) {
  const ReplyReader probe;  // throws here if another hiredis is linked, as Dialer's constructor does
}

ClusterStore::~ClusterStore() = default;

std::string_view ClusterStore::server() const noexcept { return state_->name; }

Acquisition ClusterStore::acquire(const AcquireRequest& request, const Limits& limits) {
  if (auto unfit = unfit_for_cluster("acquire", request.key)) return *std::move(unfit);
  ClusterNodes& nodes = state_->nodes.get();
  Route route(nodes, "acquire", request.key, limits);
  return along(route, [&](ClusterNode& node) {
    Acquisition outcome = node.store().acquire(request, limits);
    if (auto* doubtful = std::get_if<Doubtful>(&outcome)) {
      doubtful->doubt = std::make_unique<ClusterDoubt>(nodes, node, request, std::move(doubtful->doubt));
    }
    return outcome;
  });
}

Renewal ClusterStore::renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  if (auto unfit = unfit_for_cluster("renew", key)) return not_done<Renewal>(*std::move(unfit));
  Route route(state_->nodes.get(), "renew", key, limits, Route::always);
  return along(route, [&](ClusterNode& node) {
    RedisNode& server = node.server(route.asking());
    if (route.asking() == Asking::no && meta_refresh(ttl) == MetaRefresh::yes) {
      Renewal renewal = server.renew({key, token, ttl}, MetaRefresh::yes, limits);
      // An ASK may be about meta alone. Following it would find no lease, so ask this node again with one key.
      const auto redirection = RedirectionCode::of(renewal.error.code);
      if (!redirection || !redirection->slot_is_moving()) return renewal;
    }
    return server.renew({key, token, ttl}, MetaRefresh::no, limits);
  });
}

Renewal ClusterStore::adopt(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  const auto adopt = [&](LeaseStore& store) { return store.adopt(key, token, ttl, limits); };
  return state_->at_owner("adopt", key, limits, adopt, Route::always);
}

// While the slot is moving, its nodes refuse the release, since that also looks at the queue. If this takes long, the
// lease's own key is removed alone. Then the first waiter finds the lease free when it next asks.
template <class Call>
Released ClusterStore::State::release(std::string_view key, std::string_view token, const Limits& limits, Call call) {
  if (auto unfit = unfit_for_cluster("release", key)) return not_done<Released>(*std::move(unfit));
  const Deadline now = LeaseClock::now();
  const auto half = (std::max(limits.deadline, now) - now) / 2;
  Route route(nodes.get(), "release", key, limits,
              deadline_after(now, std::min<LeaseClock::duration>(half, patience_to_hand_over)));
  return along(route, [&](ClusterNode& node) {
    return route.follows() ? node.server(route.asking()).run(FreeCommand(key, token), limits) : call(node.store());
  });
}

Released ClusterStore::release(std::string_view key, std::string_view token, const Limits& limits) {
  return state_->release(key, token, limits, [&](LeaseStore& store) { return store.release(key, token, limits); });
}

Released ClusterStore::hand_over(std::string_view key, std::string_view token, const Limits& limits) {
  return state_->release(key, token, limits, [&](LeaseStore& store) { return store.hand_over(key, token, limits); });
}

Released ClusterStore::release_after(std::string_view key, std::string_view token, Millis min_hold,
                                     const Limits& limits) {
  return state_->at_owner("release", key, limits,
                          [&](LeaseStore& store) { return store.release_after(key, token, min_hold, limits); });
}

Result<LeaseInfo> ClusterStore::inspect(std::string_view key, const Limits& limits) {
  return state_->at_owner("inspect", key, limits, [&](LeaseStore& store) { return store.inspect(key, limits); });
}

Result<bool> ClusterStore::break_lease(std::string_view key, const Limits& limits) {
  return state_->at_owner("break", key, limits, [&](LeaseStore& store) { return store.break_lease(key, limits); });
}

Result<Fenced> ClusterStore::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                        const Limits& limits) {
  Route route(state_->nodes.get(), "write", key, limits, Route::always);
  return along(route,
               [&](ClusterNode& node) { return node.store(route.asking()).fenced_set(key, value, fence, limits); });
}

Result<Unit> ClusterStore::ping(const Limits& limits) {
  Result<std::vector<ClusterNode*>> nodes = state_->nodes.get().owners(limits);
  if (!nodes.has_value()) return nodes.error();
  for (ClusterNode* node : nodes.value()) {
    if (Result<Unit> answer = node->store().ping(limits); !answer.has_value()) {
      state_->nodes.get().saw_failure(*node);
      return answer;
    }
  }
  return Unit{};
}

std::unique_ptr<BatchExecutor> ClusterStore::batch_executor() {
  return std::make_unique<ClusterBatchExecutor>(state_->nodes.get());
}

std::unique_ptr<WaitSession> ClusterStore::wait_session(const AcquireRequest& request) {
  return std::make_unique<ClusterWaitSession>(state_->nodes.get(), request);
}

}  // namespace redlease::inline v0
