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

#include "../io/task.hpp"
#include "../plan/renewal_plan.hpp"
#include "notice.hpp"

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

// One lease that a Renewer keeps. It belongs to the holder, who must call unregister() before destroying it. Until then
// `name` and `owner` must neither change nor move. The members that each renewal uses come first and close together:
// with very many leases, most of the time goes into fetching memory.
class RenewalEntry {
 public:
  static constexpr std::uint32_t no_slot = (std::uint32_t{1} << 30) - 1;

  // `name` includes the prefix. `hold_at_least` is the min_hold.
  RenewalEntry(const std::string& name, const std::string& owner, Deadline since, const RenewalPlan& first_plan,
               std::shared_ptr<Notice> loss_notice, Millis hold_at_least = {}) noexcept
      : key_(name.data()),
        token_(owner.data()),
        key_size_(static_cast<std::uint16_t>(name.size())),
        token_size_less_1_(static_cast<std::uint8_t>(owner.size() - 1)),
        has_min_hold(hold_at_least > Millis(0)),
        deadline(first_plan.deadline()),
        plan(first_plan),
        acquired(since),
        notice(std::move(loss_notice)),
        min_hold(hold_at_least) {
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
  TaskGroup renewals;  // those in flight, or the withdrawal of a lost lease

  const Deadline acquired;
  std::shared_ptr<Notice> notice;  // null: no on_lost, and stop_token() was not called
  const std::chrono::duration<std::int32_t, std::milli> min_hold;
  std::atomic<bool> has_stop_token{false};  // from then on, the holder may read the notice's token at any time
  bool use_call_loop{false};                // for the next renewal
};

}  // namespace redlease::inline v0::detail
