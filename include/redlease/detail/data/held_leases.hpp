#pragma once
// HeldLeases is what a read or write knows of the guard or Lease under which it runs. It is a copy, because an
// asynchronous call may outlive that holder. Any thread may use its const members.
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/lease/guard_state.hpp"

namespace redlease::inline v0::detail {

class HeldLeases {
 public:
  struct Name {
    LeaseContext context;  // has a plain pointer to the Core
    OwnerToken token;
    FencingToken fence;  // a lease with `fenced = false` has one too if a script has granted it; otherwise it is 0
    std::optional<Registration> registration{};  // is set while the Renewer keeps the lease
  };

  // A lease that its server no longer has.
  struct Loss {
    std::size_t index;
    LossCause cause;
  };

  HeldLeases(HeldLeases&&) noexcept = default;  // a copy's views would refer to the original

  // These fail with Errc::lost if the holder is not held().
  static Result<HeldLeases> of(const Guard&);
  static Result<HeldLeases> of(const Lease&);

  // Lets the call go on after its guard has ended, which then waits for it. These are the calls of the first name.
  void outlive_guard(std::shared_ptr<LeaseCalls> calls) noexcept { calls_ = std::move(calls); }

  std::span<const GuardedLease> for_request() const noexcept { return for_request_; }  // sorted, and never empty
  const LeaseContext& first() const noexcept { return names_.front().context; }
  Core& core() const noexcept { return *first().core; }

  // For how long a read or write may be repeated: one ttl, within limits.
  Millis retry_timeout() const noexcept;

  // Returns whether a lease is known to be lost by now, or its guard has ended without waiting for the call.
  bool is_lost() const noexcept;
  // Returns whether the deadline has passed that the leases had when they were copied, if no Renewer extends it.
  bool may_have_expired() const noexcept;
  // Call this if the guard begins its release while a write still needs its leases.
  void on_renewals_ended() noexcept;

  // The reply's outcome must be `gone` or `taken`.
  Loss loss_in(const GuardedReply&) const noexcept;
  Error error_for(Loss) const;
  // Tells the holder of the loss. No loop may be locked.
  void on_not_held(Loss) const;
  // Tells the holder that all its leases are lost, and has them withdrawn. The server then refuses a write that is in
  // doubt, if it still arrives. No loop may be locked.
  void give_up() const;

  // Fills in the event's fence and label.
  void describe(Event&) const noexcept;

 private:
  HeldLeases(const LeaseState& first, Deadline);
  void add(const LeaseState&);
  void list_for_request();
  void tell_holder(const Name&, LossCause) const noexcept;

  std::vector<Name> names_;
  std::vector<GuardedLease> for_request_;
  Deadline deadline_;
  std::shared_ptr<LeaseCalls> calls_;  // null for a blocking call of a guard
  bool is_of_lease_{false};
  std::optional<FencingToken> public_fence_;
  std::string label_;
};

}  // namespace redlease::inline v0::detail
