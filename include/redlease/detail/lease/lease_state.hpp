#pragma once
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/lease/core.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0::detail {

// Durations of up to 24 h. They have 32 bits, since there may be very many leases.
using ShortMillis = std::chrono::duration<std::int32_t, std::milli>;

// Who releases a lease. If the server hangs, an explicit call waits for it. A destructor saves time instead: it leaves
// the release to the background if that server has just failed to answer another one (Backend::is_silent), and it
// shares its timeout with the Client's shutdown (LeaseContext::drop_handle).
enum class ReleasedBy : std::uint8_t { call, destructor };

// The part of a lease that is known before its grant.
struct LeaseContext {
  // The options are valid. Throws std::invalid_argument if prefix and name together are not.
  LeaseContext(std::shared_ptr<Core>, const LeaseKey&, const LeaseOptions&);

  const std::string& full_key() const noexcept { return prefixed ? *prefixed : key.str(); }
  bool in_forked_child() const noexcept { return generation != static_cast<std::uint32_t>(fork_generation()); }
  // Withdraws in the background what may be left of this token on the server. `release_hold`: see
  // PendingWithdrawal::min_hold.
  void withdraw_later(const OwnerToken&, const InDoubtRequests&, std::optional<Millis> release_hold = {}) const;
  // A destructor calls this after its release has failed. It replaces the lease's handle by a plain pointer (see Core).
  // If the Client shuts down as a result, the shutdown retries withdrawals only until `shutdown_deadline`. Otherwise a
  // lease that has outlived its Client object would block for two op_timeouts: one for the release, one for the retry.
  void drop_handle(Deadline shutdown_deadline) noexcept;

  std::shared_ptr<Core> core;
  LeaseKey key;
  std::shared_ptr<const std::string> prefixed;  // null: there is no prefix
  ShortMillis ttl, op_timeout, min_hold;
  std::uint32_t generation{static_cast<std::uint32_t>(fork_generation())};
};

// One lease, for a Lease or a guard. Lease documents the operations. Not thread-safe.
struct LeaseState {
  // A held lease whose deadline has passed is lost, but its phase stays `held`: see loss().
  enum class Phase : std::uint8_t { adopted, held, lost, released };

  // What only few leases need. It is allocated separately, since there may be very many leases.
  struct Extras {
    Error error{};                        // of the latest renew() or release()
    std::string last_failure{};           // of the latest renewal
    std::string label{};                  // only if there is an observer
    InDoubtRequests in_doubt_requests{};  // the acquire's requests that the server may still execute
  };

  // A release between begin_release() and end_release().
  struct Releasing {
    Releasing(Deadline at, bool held, bool late, bool overtakes, bool defers) noexcept
        : begun(at), was_held(held), too_late(late), may_overtake(overtakes), may_defer(defers) {}

    ReleaseRequest request;
    Deadline begun;
    bool was_held;                // false for an adopted lease that was never renewed
    bool too_late;                // the lease's deadline had passed before the release began
    bool may_overtake;            // an unanswered acquire of this token
    bool may_defer;               // see Backend::is_silent
    Cancellation cancellation{};  // once it is sent
    Released result{};
  };

  // Makes an adopted lease.
  LeaseState(LeaseContext of, OwnerToken owner, const LeaseOptions&);

  static Lease make_lease(std::unique_ptr<LeaseState> state) noexcept { return Lease(std::move(state)); }
  // Null if the lease was moved from.
  static std::unique_ptr<LeaseState>& of(Lease& lease) noexcept { return lease.state_; }

  Core& core() const noexcept { return *context.core; }
  Deadline now() const noexcept { return core().clock.now(); }
  bool held() const noexcept { return phase == Phase::held && !context.in_forked_child() && now() < deadline; }
  std::optional<LossCause> loss() const noexcept;
  // The fence that the program may see. A lease that is not fenced has one too if a script has granted it.
  std::optional<FencingToken> public_fence() const noexcept {
    return fenced && fence != FencingToken{0} ? std::optional(fence) : std::nullopt;
  }
  const Error& error() const noexcept { return extras ? extras->error : no_error(); }
  // Why the lease is not held.
  Error not_held_error() const;
  Extras& need_extras();
  // Adds the members that describe this lease to the event, and reports it.
  void report(Event) const noexcept;

  RenewOutcome renew() noexcept;
  ReleaseOutcome release(ReleasedBy) noexcept;
  void abandon() noexcept;

  // The steps of release(), for a caller that runs the request itself. Empty: nothing is to be sent.
  std::optional<Releasing> begin_release(ReleasedBy) noexcept;
  Task<Released> send_release(Releasing&) const;
  ReleaseOutcome end_release(Releasing&) noexcept;

  LeaseContext context;
  OwnerToken token;
  std::uint32_t slot{0};  // see Granted::slot
  Phase phase{Phase::adopted};
  bool loss_reported : 1 {false};
  bool contended : 1 {false};        // we waited for the lease, so others may be waiting too
  bool partial : 1 {false};          // see Granted::partial
  bool fenced : 1 {true};            // see LeaseOptions::fenced
  bool knows_grant : 1 {false};      // see ReleaseRequest::fence
  std::optional<LossCause> cause{};  // while held: the cause to report if the deadline passes
  Deadline acquired{}, deadline{Deadline::min()};
  FencingToken fence{0};  // 0: none
  std::unique_ptr<Extras> extras{};

 private:
  void withdraw_after(const Releasing&);
  void lose(LossCause) noexcept;
  RenewOutcome not_renewed(std::string_view why) noexcept;
  void remember(Error) noexcept;
};

// Destroys a lease or a guard's name that a forked child has inherited. The state is leaked, since the parent's threads
// may have held its locks during the fork. Only its handle is dropped, so that the child's Client can end.
template <class State>
void leak_inherited(std::unique_ptr<State> state, LeaseContext& context) noexcept {
  context.core.reset();
  (void)state.release();
}

// What key() and token() return if there is no lease.
const LeaseKey& no_key() noexcept;
const OwnerToken& no_token() noexcept;

}  // namespace redlease::inline v0::detail
