#pragma once
// Guards of all kinds, blocking and asynchronous, in one form for random workloads.
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <vector>

#include "async/event_loop.hpp"
#include "dice.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::testing_support {

struct GuardView {
  std::function<Deadline()> deadline;
  std::function<std::optional<LossCause>()> loss;
  std::stop_token stop;
  std::vector<FencingToken> fences{};  ///< in the order of the request's keys
  std::optional<unsigned> slot{};
};

struct GuardRequest {
  /// Calls `work` while it has the guard. Throws AcquireError.
  void run(Client& client, const LeaseOptions& options, const std::stop_token& stop,
           const std::function<void(const GuardView&)>& work) const {
    const auto on_loop = [&]<class Guard>(const AsyncTarget<Guard>& target) {
      AsyncCaller caller(client);
      std::optional<BasicAsyncResult<Guard>> pending;
      caller.leases->acquire(target,
                             {options.ttl, options.wait, options.op_timeout, options.renew, options.max_hold,
                              options.min_hold, options.stop_before, options.fence_floor, options.label},
                             stop, into(pending));
      BasicAsyncResult<Guard> result = caller.loop.await(pending);
      if (result.outcome() != AcquireOutcome::acquired) throw AcquireError(result.outcome(), result.error());
      work(view_of(*std::move(result).guard()));
    };
    const SemaphoreOptions permits{share.limit, share.permits};
    switch (share.kind) {
      case Share::Kind::exclusive:
        return async ? on_loop(multi_lease(keys)) : work(view_of(MultiLeaseGuard(client, keys, options, stop)));
      case Share::Kind::reader:
        return async ? on_loop(shared_lease(keys[0])) : work(view_of(SharedLeaseGuard(client, keys[0], options, stop)));
      case Share::Kind::semaphore:
        return async ? on_loop(semaphore(keys[0], permits))
                     : work(view_of(SemaphoreGuard(client, keys[0], permits, options, stop)));
    }
  }

  std::vector<LeaseKey> keys;
  Share share{};
  bool async{false};

 private:
  template <class Guard>
  GuardView view_of(const Guard& guard) const {
    GuardView view{[&] { return guard.deadline(); }, [&] { return guard.loss(); }, guard.stop_token()};
    if constexpr (requires { guard.guards(); }) {
      for (const LeaseKey& key : keys) view.fences.push_back(guard.fencing_token(key));
    } else {
      view.fences = {FencingToken{to_integer(guard.fencing_token())}};
    }
    if constexpr (requires { guard.slot(); }) {
      if (const auto slot = guard.slot()) view.slot = slot->index, view.fences = {slot->fence};
    }
    return view;
  }
};

/// Both names in either order or, if the store has `shares`, a share of the first.
inline GuardRequest random_request(Dice& dice, const LeaseKey& key, const LeaseKey& other, bool shares) {
  const bool async = dice.one_in(2);
  if (!shares || dice.one_in(4)) return {dice.one_in(2) ? std::vector{key, other} : std::vector{other, key}, {}, async};
  if (dice.one_in(3)) return {{key}, {Share::Kind::reader, 1, Share::max_holders}, async};
  return {{key}, {Share::Kind::semaphore, dice.one_in(4) ? 2U : 1U, dice.one_in(2) ? 2U : 3U}, async};
}

}  // namespace redlease::testing_support
