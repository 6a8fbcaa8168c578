#pragma once
// Lets random workloads acquire any kind of guard, blocking or asynchronously, through one interface.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <vector>

#include "event_loop.hpp"
#include "framework/dice.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::testing_support {

struct GuardView {
  const Guard& guard;
  std::function<Deadline()> deadline;
  std::function<std::optional<LossCause>()> loss;
  std::stop_token stop;
  std::vector<FencingToken> fences{};  ///< in the order of the request's keys
  std::optional<unsigned> slot{};
};

struct GuardRequest {
  /// Acquires the guard, calls `work` while holding it, and then releases it. Throws AcquireError if the acquire fails.
  void run(const Client& client, const LeaseOptions& options, const std::stop_token& stop,
           const std::function<void(const GuardView&)>& work) const {
    if (!async) return work(view_of(Guard(client, target(), options, stop)));
    AsyncCaller caller(client);
    std::optional<BasicAcquireResult<Async<Guard>>> pending;
    LeaseOptions without_callback = options;
    without_callback.on_lost = nullptr;
    caller.leases->try_acquire(target(), without_callback, stop, into(pending));
    work(view_of(*caller.loop.await(pending)));
  }

  std::vector<LeaseKey> keys;
  Share share{};
  bool async{false};

 private:
  Target<Guard> target() const {
    if (share.kind == Share::Kind::reader) return shared_lease(keys[0]);
    if (share.kind == Share::Kind::semaphore) return semaphore(keys[0], {share.limit, share.permits});
    return multi_lease(keys);
  }

  GuardView view_of(const Guard& guard) const {
    GuardView view{guard, [&] { return guard.deadline(); }, [&] { return guard.loss(); }, guard.stop_token()};
    const std::vector<Guard::Grant> grants = guard.grants();
    for (const LeaseKey& key : keys)
      view.fences.push_back(FencingToken{std::ranges::find(grants, key, &Guard::Grant::key)->fence});
    view.slot = grants.front().slot;
    return view;
  }
};

/// Returns a random request. It either locks both keys, in a random order, or asks for a reader's or a semaphore's
/// share of `key`. Shares are chosen only if `shares` is true.
inline GuardRequest random_request(Dice& dice, const LeaseKey& key, const LeaseKey& other, bool shares) {
  const bool async = dice.one_in(2);
  if (!shares || dice.one_in(4)) return {dice.one_in(2) ? std::vector{key, other} : std::vector{other, key}, {}, async};
  if (dice.one_in(3)) return {{key}, {Share::Kind::reader, 1, Share::max_limit}, async};
  return {{key}, {Share::Kind::semaphore, dice.one_in(4) ? 2U : 1U, dice.one_in(2) ? 2U : 3U}, async};
}

}  // namespace redlease::testing_support
