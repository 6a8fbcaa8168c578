#pragma once
// HeldLeases is what a read or write knows of the guard or Lease under which it runs. It is a copy, because an
// asynchronous call may outlive that holder. Any thread may use its const members.
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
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

  // These fail with Errc::lost if the holder is not held().
  static Result<HeldLeases> of(const Guard&);
  static Result<HeldLeases> of(const Lease&);

  std::span<const Name> names() const noexcept { return names_; }  // sorted, and never empty
  const LeaseContext& first() const noexcept { return names_.front().context; }
  Core& core() const noexcept { return *first().core; }

  // For how long a write may be repeated: one ttl, within limits.
  Millis write_timeout() const noexcept;
  // Returns the deadline of a write that is made now, on the server's clock.
  Millis write_deadline() const noexcept { return clock_offset_.server_now() + write_timeout(); }

  // Returns whether a lease is known to be lost by now, or its guard has ended.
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
  // Has the leases removed from the server in the background. No loop may be locked.
  void withdraw() const;

  // Fills in the event's fence and label.
  void describe(Event&) const noexcept;

 private:
  HeldLeases(const LeaseState& first, ClockOffset, Deadline);
  void add(const LeaseState&);
  void tell_holder(const Name&, LossCause) const noexcept;

  std::vector<Name> names_;
  ClockOffset clock_offset_;
  Deadline deadline_;
  std::shared_ptr<FoundLoss> loss_of_lease_;  // null for a guard
  std::optional<FencingToken> public_fence_;
  std::string label_;
};

}  // namespace redlease::inline v0::detail
