#pragma once
// What the client knows about one lease, and the code that renews it by hand and releases it. A Lease owns one
// LeaseState, and a guard owns one for each of its names. Only one thread at a time may use it.
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/lease/core.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0::detail {

// A duration in 32 bits. That is enough for the longest ttl of 24 h, and saves memory in a program with very many
// leases.
using ShortMillis = std::chrono::duration<std::int32_t, std::milli>;

// Who releases a lease. If the server hangs, an explicit call waits for it. A destructor saves time instead: it leaves
// the release to the background if that server has just failed to answer another one (Backend::is_silent), and it
// shares its timeout with the Client's shutdown (LeaseContext::drop_handle).
enum class ReleasedBy : std::uint8_t { call, destructor };

// The part of a lease that is known before its grant.
struct LeaseContext {
  // The caller must have validated the options. Throws std::invalid_argument if the Client's prefix and the name
  // together are no valid key.
  LeaseContext(std::shared_ptr<Core>, const LeaseKey&, const LeaseOptions&);

  const std::string& full_key() const noexcept { return prefixed ? *prefixed : key.str(); }
  bool in_forked_child() const noexcept { return generation != static_cast<std::uint32_t>(fork_generation()); }
  // Has the background remove the lease or queue entry that this token may have on the server. With a `release_hold`,
  // the key remains until that long after its grant.
  void withdraw_later(const OwnerToken&, const InDoubtRequests&, std::optional<Millis> release_hold = {}) const;
  // A destructor calls this after its release has failed. It replaces the lease's handle by a plain pointer (see Core).
  // If the Client shuts down as a result, the shutdown retries withdrawals only until `shutdown_deadline`. Otherwise a
  // lease that has outlived its Client object would block for two op_timeouts: one for the release, one for the retry.
  void drop_handle(Deadline shutdown_deadline) noexcept;

  std::shared_ptr<Core> core;
  LeaseKey key;
  std::shared_ptr<const std::string> prefixed;  // the key with the Client's prefix; null if there is no prefix
  ShortMillis ttl, op_timeout, min_hold;
  std::uint32_t generation{static_cast<std::uint32_t>(fork_generation())};
};

// The state of one lease. The public class Lease documents what renew(), release() and abandon() do.
struct LeaseState {
  // The phase does not change by itself when the deadline passes. So a lease can be lost while its phase is still
  // `held`: ask held() or loss().
  enum class Phase : std::uint8_t { adopted, held, lost, released };

  // Members that most leases never need. They are allocated on first use, to keep each lease small.
  struct Extras {
    Error error{};                        // why the latest renew() or release() failed
    std::string last_failure{};           // why the latest renewal failed, for the message of a later loss
    std::string label{};                  // the label for events; stored only if there is an observer
    InDoubtRequests in_doubt_requests{};  // the acquire's requests that the server may still execute
  };

  // The state of a release in progress, which is passed from begin_release() to send_release() and end_release().
  struct Releasing {
    Releasing(Deadline at, bool held, bool late, bool overtakes, bool defers) noexcept
        : begun(at), was_held(held), too_late(late), may_overtake(overtakes), may_defer(defers) {}

    ReleaseRequest request;
    Deadline begun;
    bool was_held;                // false for an adopted lease that was never renewed
    bool too_late;                // the lease's deadline had passed before the release began
    bool may_overtake;            // the release may reach the server before an acquire of this token that is in doubt
    bool may_defer;               // the release is left to the background if the server is known not to reply
    Cancellation cancellation{};  // has no deadline until send_release() passes the request to the backend
    Released result{};
  };

  // The lease starts in the phase `adopted`, as Client::adopt needs it. After an acquire, Wait::take_lease fills in the
  // grant.
  LeaseState(LeaseContext of, OwnerToken owner, const LeaseOptions&);

  static Lease make_lease(std::unique_ptr<LeaseState> state) noexcept { return Lease(std::move(state)); }
  // Returns the state of a Lease, which is null if the Lease was moved from.
  static std::unique_ptr<LeaseState>& of(Lease& lease) noexcept { return lease.state_; }

  Core& core() const noexcept { return *context.core; }
  Deadline now() const noexcept { return core().clock.now(); }
  bool held() const noexcept { return phase == Phase::held && !context.in_forked_child() && now() < deadline; }
  std::optional<LossCause> loss() const noexcept;
  // Returns the fence that the program may see. A lease with `fenced = false` gets a fence too if a script has granted
  // it, but that one is hidden.
  std::optional<FencingToken> public_fence() const noexcept {
    return fenced && fence != FencingToken{0} ? std::optional(fence) : std::nullopt;
  }
  const Error& error() const noexcept { return extras ? extras->error : no_error(); }
  // Returns an error that tells the user why the lease is no longer held.
  Error not_held_error() const;
  Extras& need_extras();
  // Adds the members that describe this lease to the event, and reports it.
  void report(Event) const noexcept;

  RenewOutcome renew() noexcept;
  ReleaseOutcome release(ReleasedBy) noexcept;
  void abandon() noexcept;

  // The three steps of release(), for callers that release asynchronously or several leases at once. If begin_release()
  // returns nothing, there is nothing to release, and the other two are skipped. Only send_release() runs on the call
  // loop.
  std::optional<Releasing> begin_release(ReleasedBy) noexcept;
  Task<Released> send_release(Releasing&) const;
  ReleaseOutcome end_release(Releasing&) noexcept;

  LeaseContext context;
  OwnerToken token;
  std::uint32_t slot{0};  // the slot number, if the lease is a single permit of a semaphore
  Phase phase{Phase::adopted};
  bool loss_reported : 1 {false};
  bool contended : 1 {false};  // we waited for the lease, so others may be waiting too
  bool partial : 1 {false};    // some servers of a quorum lack the lease, so a guard renews it early
  bool fenced : 1 {true};      // false if the program has asked for a lease without a fencing token
  // The lease is exclusive and was not adopted. Its release then sends the fence and the age of the grant, so that the
  // server need not look them up.
  bool knows_grant : 1 {false};
  // How the lease was lost. In the phase `held`, it is the cause to report once the deadline has passed.
  std::optional<LossCause> cause{};
  Deadline acquired{}, deadline{Deadline::min()};
  FencingToken fence{0};  // 0 if the lease has no fence, or it is not known yet
  std::unique_ptr<Extras> extras{};

 private:
  void withdraw_after(const Releasing&);
  void lose(LossCause) noexcept;
  RenewOutcome not_renewed(std::string_view why) noexcept;
  void remember(Error) noexcept;
};

// Destroys a LeaseState or GuardState that a forked child has inherited. The state is leaked, since the parent's
// threads may have held its locks during the fork. Only its handle is dropped, so that the child's Client can end.
template <class State>
void leak_inherited(std::unique_ptr<State> state, LeaseContext& context) noexcept {
  context.core.reset();
  (void)state.release();
}

// The empty key and token that a Lease or guard returns if it has no lease, for example after a move.
const LeaseKey& no_key() noexcept;
const OwnerToken& no_token() noexcept;

}  // namespace redlease::inline v0::detail
