#pragma once
// RenewalEntry is the state that the Renewer keeps for one lease. It is a member of the guard's GuardState, and is
// shared between the threads that use the guard and the renewal thread.
#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/background/loss_callback.hpp"
#include "redlease/detail/background/progress_timer.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/io/task.hpp"
#include "redlease/detail/plan/renewal_plan.hpp"

namespace redlease::inline v0::detail {

// Holds the cause of a lease's loss, or nothing while the lease is not lost. It replaces
// std::atomic<std::optional<LossCause>>, for which clang would need to link libatomic.
class AtomicLoss {
 public:
  std::optional<LossCause> load() const noexcept {
    const std::uint8_t value = value_.load();
    if (value == none) return std::nullopt;
    return static_cast<LossCause>(value);
  }
  void store(LossCause cause) noexcept {
    value_.store(static_cast<std::uint8_t>(cause));
    ++stores;
  }
  // Counts the losses of all leases of the process. While it is unchanged, a guard need not look at each of its names.
  static std::uint64_t count() noexcept { return stores.load(); }

 private:
  static constexpr std::uint8_t none = 0xff;
  static constinit inline std::atomic<std::uint64_t> stores{0};
  std::atomic<std::uint8_t> value_{none};
};

// The facts about a lease from which a RenewalEntry is constructed. The entry does not copy the strings, so they must
// neither change nor move while it is registered with the Renewer.
struct RenewedLease {
  const std::string& key;  // the Redis key, including the Client's prefix
  const std::string& token;
  const std::string* label;  // the label that the lease's events carry, or null if it has none
  FencingToken fence;
  Deadline acquired;
  Millis min_hold;
  MetaCoverage meta;
  std::optional<Millis> progress_timeout{};
  bool long_lived{false};
};

// Identifies a lease to the Renewer, for a caller that may outlive the lease's guard.
struct Registration {
  std::uint32_t slot{0};
  std::uint32_t generation{0};
};

// The guard owns its entry, and must call Renewer::unregister() before destroying it. While the entry is registered,
// the guard may read the atomic and constant members at any time. The renewal loop's lock guards the others.
struct RenewalEntry {
  static constexpr std::uint32_t no_slot = std::numeric_limits<std::uint32_t>::max();

  RenewalEntry(const RenewedLease& lease, const RenewalPlan& first_plan,
               std::shared_ptr<LossCallback> callback) noexcept
      : key(lease.key),
        token(lease.token),
        label(lease.label),
        fence(lease.fence),
        acquired(lease.acquired),
        min_hold(lease.min_hold),
        deadline(first_plan.deadline()),
        progress(lease.progress_timeout),
        long_lived(lease.long_lived),
        plan(first_plan),
        meta(lease.meta),
        loss_callback(std::move(callback)) {}
  ~RenewalEntry() { REDLEASE_ASSERT(slot == no_slot); }

  // Lets the guard see the deadline that a renewal has given the plan.
  void publish_deadline() noexcept {
    REDLEASE_ASSERT(!loss.load());
    REDLEASE_ASSERT(plan.deadline() >= deadline.load() && plan.deadline() <= plan.cap());
    deadline = plan.deadline();
  }
  bool has_min_hold() const noexcept { return min_hold > Millis(0); }
  // Returns why the lease is lost if its deadline passes now. Any thread may call this.
  LossCause cause_at_deadline() const noexcept {
    if (deadline.load() == plan.cap()) return LossCause::max_hold;
    return withheld_since.load() != Deadline::max() ? LossCause::no_progress : LossCause::deadline;
  }

  const std::string_view key;
  const std::string_view token;
  const std::string* const label;
  const FencingToken fence;
  const Deadline acquired;
  const Millis min_hold;

  // A copy of plan.deadline() that the guard can read without a lock.
  std::atomic<Deadline> deadline;
  // Renewer::keep() sets this, and it never changes afterwards.
  Registration registration{};
  ProgressTimer progress;
  // Since when renewals have been withheld because `progress` had expired, or max() if the latest one was sent.
  std::atomic<Deadline> withheld_since{Deadline::max()};
  const bool long_lived;
  // The Renewer sets this when it finds that the lease is lost. After unregister(), the guard's release does so.
  AtomicLoss loss;
  // Once this is true, loss_callback has a stop source that never changes, and the guard may use it without a lock.
  std::atomic<bool> has_stop_source{false};

  // The lease's index in Renewer::slots_, or no_slot while the lease is not registered.
  std::uint32_t slot{no_slot};
  RenewalPlan plan;
  MetaCoverage meta;
  // The tasks of the renewals in flight. After a loss, it also holds the task that withdraws the owner token.
  TaskGroup renewals;
  // The error text of the latest renewal, or null if that renewal succeeded.
  std::shared_ptr<const std::string> failure;
  // This may be null if the program has neither given an on_lost function nor asked for the guard's stop token.
  std::shared_ptr<LossCallback> loss_callback;
  // True once the Renewer has decided to stop the guard's stop token, even if no such token exists yet.
  bool stopped{false};
  // True if the next renewal should use the connection of the program's calls, because the previous renewal had the
  // outcome `unavailable` on the renewals' own connection.
  bool use_call_loop{false};
  // False while the observers have yet to be told of the grant. The event for a loss is held back until
  // Renewer::announce() sets this flag.
  bool is_announced{true};
};

}  // namespace redlease::inline v0::detail
