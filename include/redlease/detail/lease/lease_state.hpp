#pragma once
// What the client knows about one lease, and the code that renews it by hand and releases it. A Lease owns one
// LeaseState, and a guard owns one for each of its names. Only one thread at a time may change it. While a
// callback releases a guard, the work may still read the members that a release leaves alone, such as the fence.
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/lease/core.hpp"
#include "redlease/detail/lease/lease_calls.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0::detail {

// A duration in 32 bits. That is enough for the longest ttl of 24 h, and saves memory in a program with very many
// leases.
using ShortMillis = std::chrono::duration<std::int32_t, std::milli>;

// Says whether a lease is released by an explicit call or by a destructor. They differ if the server hangs. An explicit
// call always waits for the server, for up to one op_timeout. A destructor does not wait if that server has just failed
// to answer another release (Backend::is_silent), and leaves its release to the background. If a destructor does wait,
// the Client's shutdown has to fit into the same timeout (LeaseContext::drop_handle).
enum class ReleasedBy : std::uint8_t { call, destructor };

// The part of a lease that is known before its grant.
struct LeaseContext {
  // The caller must have validated the options. Throws std::invalid_argument if the Client's prefix and the name
  // together are no valid key.
  LeaseContext(std::shared_ptr<Core>, const LeaseKey&, const LeaseOptions&);

  const std::string& full_key() const noexcept { return prefixed ? *prefixed : key.str(); }
  bool in_forked_child() const noexcept { return generation != static_cast<std::uint32_t>(fork_generation()); }
  // Queues a withdrawal, which removes in the background any lease or queue entry that this token may have on the
  // server. If `release_hold` is given, the key remains until that much time has passed since the grant.
  void withdraw_later(const OwnerToken&, const InDoubtRequests&, std::optional<Millis> release_hold = {}) const;
  // A destructor calls this after its release has failed. It replaces the lease's handle by a plain pointer (Core
  // explains both). If that was the last handle, the Client shuts down, and the shutdown retries withdrawals only until
  // `shutdown_deadline`. Otherwise a lease that has outlived its Client object would block for two op_timeouts: one for
  // the release, one for the retry.
  void drop_handle(Deadline shutdown_deadline) noexcept;

  std::shared_ptr<Core> core;
  LeaseKey key;
  std::shared_ptr<const std::string> prefixed;  // the key with the Client's prefix; null if there is no prefix
  ShortMillis ttl, op_timeout, min_hold;
  ShortMillis longest_ttl{ttl};  // the most that any request has asked for, as Lease::renew(ttl) may
  std::uint32_t generation{static_cast<std::uint32_t>(fork_generation())};
};

// The state of one lease. The public class Lease documents what renew(), release() and abandon() do.
struct LeaseState {
  // The phase does not change when the deadline passes, or a read or write finds a loss. So a lease can be lost while
  // its phase is still `held`: ask held() or loss().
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
    bool was_held;  // false for an adopted lease that was never renewed
    bool too_late;  // the lease was lost before the release began, but may still be on the server
    // True if an acquire of this token is in doubt, so that the server may execute it after the release.
    bool may_overtake;
    // True if the release may be left to the background when the server is known not to reply.
    bool may_defer;
    // This gets its deadline only when send_release() passes the request to the backend.
    Cancellation cancellation{};
    Released result{};
  };

  // The lease starts in the phase `adopted`, as Client::adopt needs it. After an acquire, Wait::take_lease fills in the
  // grant.
  LeaseState(LeaseContext of, OwnerToken owner, const LeaseOptions&);

  static Lease make_lease(std::unique_ptr<LeaseState> state) noexcept { return Lease(std::move(state)); }
  // Returns the state of a Lease, which is null if the Lease was moved from.
  static std::unique_ptr<LeaseState>& of(Lease& lease) noexcept { return lease.state_; }
  static const LeaseState* of(const Lease& lease) noexcept { return lease.state_.get(); }

  Core& core() const noexcept { return *context.core; }
  Deadline now() const noexcept { return core().clock.now(); }
  bool held() const noexcept { return phase == Phase::held && !context.in_forked_child() && !is_over(now()); }
  std::optional<LossCause> loss() const noexcept;
  // Returns the fence that the program may see. Even with `fenced = false`, a lease has a fence if a script has granted
  // it, but the program is not shown that fence.
  std::optional<FencingToken> public_fence() const noexcept {
    return fenced && fence != FencingToken{0} ? std::optional(fence) : std::nullopt;
  }
  const Error& error() const noexcept { return extras ? extras->error : no_error(); }
  // Returns an error that tells the user why the lease is no longer held.
  Error not_held_error() const;
  Extras& need_extras();
  // Fills in the event's key, fence, holder and label, and passes the event to the observer.
  void report(Event) const noexcept;

  RenewOutcome renew(Millis ttl) noexcept;
  ReleaseOutcome release(ReleasedBy) noexcept;
  void abandon() noexcept;

  // The three steps of release(), for callers that release asynchronously or several leases at once. If begin_release()
  // returns nothing, there is nothing to release, and the other two are skipped. Only send_release() runs on the call
  // loop.
  std::optional<Releasing> begin_release(ReleasedBy) noexcept;
  Task<Released> send_release(Releasing&) const;
  ReleaseOutcome end_release(Releasing&) noexcept;
  // Call this before the third step if the outcome of a write in front of the release is unknown.
  void on_unknown_write(Releasing&) noexcept;
  // Carries out the second and the third step on this thread.
  ReleaseOutcome await_release(Releasing&, ReleasedBy) noexcept;

  LeaseContext context;
  OwnerToken token;
  std::uint32_t slot{0};  // the slot number, if the lease is a single permit of a semaphore
  Phase phase : 2 {Phase::adopted};
  bool loss_reported : 1 {false};
  // How the lease was lost. In the phase `held`, it is the cause to report once the deadline has passed.
  std::optional<LossCause> cause{};
  // A release does not change the following bits. Keep them apart from those above: adjacent bit-fields are one memory
  // location, so reading `fenced` would race with a release on another thread.
  bool contended : 1 {false};   // we waited for the lease, so others may be waiting too
  bool partial : 1 {false};     // some servers of a quorum lack the lease, so a guard renews it early
  bool fenced : 1 {true};       // false if the program has asked for a lease without a fencing token
  bool long_lived : 1 {false};  // LeaseOptions::long_lived
  // True if the lease is exclusive and was not adopted. Its release then sends the fence and the age of the grant, so
  // that the server need not look them up.
  bool knows_grant : 1 {false};
  bool auto_renewed : 1 {false};  // a guard renews the lease in the background; only the message of a loss needs this
  Deadline acquired{}, deadline{Deadline::min()};
  FencingToken fence{0};  // 0 if the lease has no fence, or it is not known yet
  MetaCoverage meta{};
  SharedCalls calls{};
  std::unique_ptr<Extras> extras{};

 private:
  bool is_over(Deadline at) const noexcept { return at >= deadline || calls.loss(); }
  Task<Released> send_release_now(Releasing&) const;
  Task<Released> send_release_after_calls(Releasing&) const;
  void withdraw_after(const Releasing&);
  void lose(LossCause) noexcept;
  void report_loss(Deadline at) noexcept;
  RenewOutcome not_renewed(std::string_view why) noexcept;
  void remember(Error) noexcept;
};

// Disposes of a LeaseState or GuardState that a forked child has inherited. The state is leaked instead of destroyed,
// since the parent's threads may have held its locks during the fork. Only its pointer to the Core is reset, so that
// the child's Client can shut down.
template <class State>
void leak_inherited(std::unique_ptr<State> state, LeaseContext& context) noexcept {
  context.core.reset();
  (void)state.release();
}

// The empty key and token that a Lease or guard returns if it has no lease, for example after a move.
const LeaseKey& no_key() noexcept;
const OwnerToken& no_token() noexcept;

}  // namespace redlease::inline v0::detail
