#include "quorum_wait_session.hpp"

#include <algorithm>
#include <functional>
#include <string_view>

#include "../../base/nap.hpp"
#include "../../base/random.hpp"
#include "../../wire/decimal.hpp"

namespace redlease::inline v0::detail {

namespace {

// Of each waiter that hears of a release. Two that ask at the same time may both fail.
constexpr std::chrono::microseconds apart{300};
constexpr std::int64_t most_waiters = 1'000;
constexpr Millis before_next_try{1'000};

}  // namespace

QuorumWaitSession::QuorumWaitSession(LeaseStore& store, QuorumState& state, const AcquireRequest& request)
    : state_(state),
      channel_(std::string("free:").append(request.key)),
      op_timeout_(request.op_timeout),
      asks_(polling_session(store, request)),
      may_subscribe_(--state.inboxes_left >= 0),
      next_node_(std::hash<std::string_view>{}(asks_->token().str()) % state.nodes.size()) {}

QuorumWaitSession::~QuorumWaitSession() { ++state_.inboxes_left; }

// One server is enough, since most releases are announced by all. A server that lacked the lease announces nothing;
// then the next request of the waiter finds the lease free.
bool QuorumWaitSession::subscribe_somewhere(const Limits& limits) {
  const Deadline now = LeaseClock::now();
  if (!may_subscribe_ || now < subscribe_at_) return false;
  const std::size_t node = next_node_++ % state_.nodes.size();
  // The observer is not told: the next request may be due before a distant server has answered.
  subscription_.emplace(state_.nodes.dialer(node), nullptr, channel_);
  const Limits soon{std::min(limits.deadline, now + op_timeout_), limits.stop};
  if (subscription_->connect(soon) == Subscribed::yes) return true;
  subscription_.reset();
  subscribe_at_ = now + before_next_try / static_cast<int>(state_.nodes.size());
  return false;
}

WaitSession::Heard QuorumWaitSession::listen(const Limits& limits) {
  // A release before that was not heard, so ask at once.
  if (!subscription_ && subscribe_somewhere(limits)) return Grant{};
  if (subscription_) {
    Silence silence{};
    const std::string* const waiters = subscription_->next(limits, silence);
    if (waiters != nullptr) {
      const std::int64_t others = std::clamp<std::int64_t>(to_number(*waiters) - 1, 0, most_waiters);
      nap({std::min(limits.deadline, deadline_in(random_below(apart * others))), limits.stop});
      return Grant{};
    }
    if (silence != Silence::inbox_lost) return silence;
    subscription_.reset();
  }
  nap(limits);
  return limits.stop.stop_requested() ? Silence::stopped : Silence::time_is_up;
}

}  // namespace redlease::inline v0::detail
