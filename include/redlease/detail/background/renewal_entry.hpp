#pragma once
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/background/loss_callback.hpp"
#include "redlease/detail/io/task.hpp"
#include "redlease/detail/plan/renewal_plan.hpp"

namespace redlease::inline v0::detail {

// The cause of a loss, or none yet. One byte, because clang needs libatomic for an atomic std::optional.
class AtomicLoss {
 public:
  std::optional<LossCause> load() const noexcept {
    const int value = value_.load();
    return value == none ? std::nullopt : std::optional(static_cast<LossCause>(value));
  }
  void store(LossCause cause) noexcept { value_.store(static_cast<std::uint8_t>(cause)); }

 private:
  static constexpr std::uint8_t none = 0xff;
  std::atomic<std::uint8_t> value_{none};
};

// What a Renewer must know about a lease besides its plan. The strings neither change nor move while the lease is kept.
struct RenewedLease {
  const std::string &key, &token;  // key: with the prefix
  const std::string* label;        // for events; may be null
  FencingToken fence;
  Deadline acquired;
  Millis min_hold;
};

// One lease that a Renewer keeps. It belongs to the holder, who must call unregister() before destroying it. The
// members that each renewal uses come first and close together: with very many leases, most of the time goes into
// fetching memory.
class RenewalEntry {
 public:
  static constexpr std::uint32_t no_slot = (std::uint32_t{1} << 30) - 1;

  RenewalEntry(const RenewedLease& lease, const RenewalPlan& first_plan,
               std::shared_ptr<LossCallback> callback) noexcept
      : key_(lease.key.data()),
        token_(lease.token.data()),
        key_size_(static_cast<std::uint16_t>(lease.key.size())),
        token_size_less_1_(static_cast<std::uint8_t>(lease.token.size() - 1)),
        has_min_hold(lease.min_hold > Millis(0)),
        deadline(first_plan.deadline()),
        plan(first_plan),
        acquired(lease.acquired),
        fence(lease.fence),
        label(lease.label),
        loss_callback(std::move(callback)),
        min_hold(lease.min_hold) {
    static_assert(LeaseKey::max_size <= 0xffff && OwnerToken::max_size <= 0x100);
  }

  std::string_view key() const noexcept { return {key_, key_size_}; }
  std::string_view token() const noexcept { return {token_, token_size_less_1_ + std::size_t{1}}; }

 private:
  const char *key_, *token_;
  const std::uint16_t key_size_;
  const std::uint8_t token_size_less_1_;

 public:
  // The holder may read `loss` and `deadline` at any time.
  AtomicLoss loss;  // set when the loss is signalled

  // While the lease is kept, only the Renewer uses the other members.
  std::uint32_t slot : 30 {no_slot};
  bool stopped : 1 {false};  // the work was asked to stop
  const bool has_min_hold : 1;

  std::atomic<Deadline> deadline;
  RenewalPlan plan;
  TaskGroup renewals;                          // those in flight, or the withdrawal of a lost lease
  std::shared_ptr<const std::string> failure;  // of the latest renewal; null if that succeeded

  const Deadline acquired;
  const FencingToken fence;
  const std::string* const label;
  std::shared_ptr<LossCallback> loss_callback;  // null: no on_lost, and stop_token() was not called
  const std::chrono::duration<std::int32_t, std::milli> min_hold;
  std::atomic<bool> has_stop_source{false};  // from then on, the holder may read the notice's source at any time
  bool use_call_loop{false};                 // for the next renewal
  bool is_announced{true};                   // false until the observers have heard of the grant: see Renewer::announce
};

}  // namespace redlease::inline v0::detail
