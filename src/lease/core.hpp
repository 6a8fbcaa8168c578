#pragma once
// What a Client, its leases and its claims share.
#include <chrono>
#include <cmath>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <fmt/format.h>
#include "../base/helper_names.hpp"
#include "../base/out_of_memory.hpp"
#include "../base/share.hpp"
#include "../os/fork.hpp"
#include "../service/services.hpp"
#include "../store/engine.hpp"
#include "redlease/async/guard.hpp"
#include "redlease/client.hpp"
#include "redlease/lease.hpp"
#include "redlease/observer.hpp"
#include "redlease/options.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0 {
using namespace detail;

struct Core : std::enable_shared_from_this<Core> {
  Core(std::shared_ptr<LeaseStore>, const ClientOptions&);

  std::shared_ptr<LeaseStore> store;
  std::shared_ptr<Observer> observer;  // may be null
  const Clock& clock;
  std::string prefix;
  double drift;
  bool on_disk;
  Millis call_timeout;
  std::stop_token stopped;           // has stopped: for work that has no lease
  PerProcess<std::string> holder;    // "host:pid"
  PerProcess<Engine> custom_engine;  // for a store of the program's own
  PerProcess<Services> services;

  // How much earlier than the server the holder counts the lease as expired, since the two clocks may run at slightly
  // different rates.
  LeaseClock::duration margin(Millis ttl) const noexcept {
    using namespace std::chrono_literals;
    return std::chrono::nanoseconds(std::llround(static_cast<double>(ttl.count()) * drift * 1e6)) + 2ms;
  }

  Engine& engine() {
    Engine* const built_in = Engine::of(*store);
    return built_in != nullptr ? *built_in : custom_engine.get();
  }
  Backend& backend() { return *engine().calls; }

  Limits call_limits() const noexcept { return {deadline_in(call_timeout), {}}; }

  // The time for observer events. Without an observer the clock is not read.
  Deadline reported_at() const noexcept { return observer ? clock.now() : Deadline(); }

  // Notifies the observer, if there is one. Fills in the server's name.
  void notify(void (Observer::*method)(const Event&) noexcept, Event event) const noexcept {
    if (!observer) return;
    event.server = store->server();
    ((*observer).*method)(event);
  }
};

// Throws std::invalid_argument if the options are invalid.
template <class Options>
const Options& checked(const Options& options) {
  constexpr std::string_view type = std::is_same_v<Options, LeaseOptions> ? "LeaseOptions" : "ClientOptions";
  if (const auto what = validate(options)) throw std::invalid_argument(fmt::format("redlease: {}::{}", type, *what));
  return options;
}

// Prefix and name joined. Throws std::invalid_argument if the result is not a valid name.
std::string full_name(const Core&, std::string_view name);

// Who holds the lease, in words.
Error busy_error(const Busy&, Core&, const LeaseKey&, const Share& wanted = {});

// Each call keeps a copy of `core`, since an Observer method may destroy the Client during the call.
struct Client::State {
  std::shared_ptr<Core> core;
};

// The part of a lease that stays the same while it is held.
struct LeaseContext {
  std::shared_ptr<Core> core;
  LeaseKey key;
  std::shared_ptr<const std::string> prefixed{};                        // null: there is no prefix
  std::chrono::duration<std::int32_t, std::milli> ttl{}, op_timeout{};  // 32 bits, since there may be very many leases
  std::uint64_t generation{fork_generation()};

  // Throws std::invalid_argument for invalid options and names.
  LeaseContext(const std::shared_ptr<Core>&, const LeaseKey&, const LeaseOptions&);

  const std::string& full_key() const noexcept { return prefixed ? *prefixed : key.str(); }
  bool in_forked_child() const noexcept { return generation != fork_generation(); }
  // Withdraws in the background what may be left of this token on the server. It lasts there for the ttl or min_hold,
  // whichever is longer, from now or from Doubt::refused_after. `release_hold`: Orphan::min_hold.
  void withdraw_later(const OwnerToken&, Millis min_hold, const Doubt&,
                      std::optional<Millis> release_hold = {}) const noexcept;
};

// A request for one lease: the part that stays the same in every try.
struct AcquireSpec : LeaseContext {
  std::optional<FencingToken> floor{};
  std::string label{};
  Millis min_hold{0};
  Share share{};

  AcquireSpec(const std::shared_ptr<Core>& c, const LeaseKey& k, const LeaseOptions& options)
      : LeaseContext(c, k, options),
        floor(options.fence_floor),
        label(options.label),
        min_hold(options.min_hold.value_or(Millis(0))) {}

  AcquireRequest request(std::string_view token = {}) const;
};

// A held lease whose deadline has passed is lost, but its phase stays `held`: see Lease::State::loss.
enum class Phase : std::uint8_t { adopted, held, lost, released };

// "its deadline passed"
std::string_view how(LossCause) noexcept;

// The state and operations behind Lease, which documents them.
struct Lease::State {
  State(LeaseContext of, OwnerToken t, Phase p) : context(std::move(of)), token(std::move(t)), phase(p) {}

  LeaseContext context;
  OwnerToken token;
  std::uint8_t slot{0};  // see Granted::slot
  Phase phase : 2;
  bool loss_reported : 1 {false};
  bool contended : 1 {false};        // we waited for it, so others may be waiting too
  bool partial : 1 {false};          // see Granted::partial
  bool unexplained : 1 {false};      // the last operation failed, and there was no memory for its error
  bool taken_over : 1 {false};       // by a guard, after work may have begun
  std::optional<LossCause> cause{};  // while held: the cause to report if the deadline passes
  std::chrono::duration<std::int32_t, std::milli> min_hold{0};
  Deadline acquired{}, deadline{Deadline::min()};
  FencingToken fence{0};  // 0: none
  // Allocated separately: few leases need it, and there may be very many leases.
  struct Aside {
    Error error{};  // no code: no error
    Doubt doubt{};  // the acquire's requests that the server may still execute
  };
  std::unique_ptr<Aside> aside{};

  Core& core() const noexcept { return *context.core; }
  Deadline now() const noexcept { return core().clock.now(); }
  bool held() const noexcept { return phase == Phase::held && !context.in_forked_child() && now() < deadline; }
  std::string_view name() const noexcept { return name_under(core().prefix, context.full_key()); }  // in events
  std::optional<LossCause> loss() const noexcept;
  // Why it is not held, for messages.
  std::string_view why_not_held() const noexcept;
  // Moves the lease to this Client. It keeps its key, and the new options apply from the next renewal on. If the lease
  // belongs to another Client, it is renewed now, to prove that the new Client reaches the same server. Throws
  // LeaseLost if that fails, and std::invalid_argument for invalid options. The lease is then unchanged.
  void pass_to(std::shared_ptr<Core>, const LeaseOptions&);
  Renewal extend(LeaseStore&, Millis ttl, const Limits&);
  RenewOutcome renew() noexcept;
  // `at_the_end`: called by a destructor.
  ReleaseOutcome release(bool at_the_end = false) noexcept;

  // The steps of release(), for a caller that sends the request itself.
  struct Releasing {
    ReleaseRequest request;
    Deadline begun;
    bool was_held, too_late;
    bool may_overtake;  // an unanswered acquire of this token
    bool may_defer;     // see Backend::release_within
    Released result{ReleaseOutcome::unknown, {}, {Errc::unknown_outcome, out_of_memory}};
  };
  // Empty: it is not held, and nothing is to be sent.
  std::optional<Releasing> begin_release(bool at_the_end) noexcept;
  Task<Released> send_release(const Releasing&) const;
  ReleaseOutcome end_release(Releasing&) noexcept;

  void abandon() noexcept;
  const Error& error() const noexcept;
  void count_from(Deadline counted_from) noexcept;

 private:
  void lose(LossCause) noexcept;
  void remember(Error) noexcept;
  void explain(std::string_view why) noexcept;
  const Error* last_error() const noexcept { return error().code ? &error() : nullptr; }
};

struct Claim::State {
  AcquireSpec spec;
  OwnerToken token;
  std::optional<Doubt> doubt;  // empty: the claim is spent
  Error error;

  // Whether the same token may be tried again.
  bool can_retry() const;
  // Resets `doubt` if nothing is left on the server.
  Released withdraw(const Limits&);
  // Withdraws the request in the background; nobody waits for the result.
  void orphan() noexcept;
};

// What becomes of a grant whose deadline has passed when it is read.
enum class LateGrant : std::uint8_t {
  withdraw,  // this blocks
  keep,      // it is a lost lease
};

struct LeaseMaker {
  using State = Lease::State;
  static const std::shared_ptr<Core>& core(const Client& client) noexcept { return client.state_->core; }
  // Null if the lease was moved from.
  static State* state(const Lease& lease) noexcept { return lease.state_.get(); }
  static std::unique_ptr<State> take(Lease& lease) noexcept { return std::move(lease.state_); }
  static State* state(const LeaseGuard&) noexcept;
  // Ends the renewals, and leaves the release to the caller. Null: the guard owns nothing in this process.
  static State* unregister(LeaseGuard&) noexcept;
  static State* state(const AsyncGuard& guard) noexcept { return state(base(guard)); }
  // Takes the lease, and starts to renew it. `Notice`: null if there is nothing to notify yet.
  static LeaseGuard guard(Lease&, const LeaseOptions&, std::shared_ptr<Notice>);
  template <class Guard>
  static Guard as(LeaseGuard guard) noexcept {
    return Guard(std::move(guard));
  }
  static const LeaseGuard& base(const AsyncGuard& guard) noexcept { return guard; }
  static LeaseGuard& base(AsyncGuard& guard) noexcept { return guard; }
  static Lease adopted(LeaseContext, const OwnerToken&, Millis min_hold);

  // Tries once, with a new token.
  static AcquireResult acquire(const AcquireSpec&, const Limits&);
  static AcquireResult retry(Claim, const Limits&);
  static ReleaseOutcome withdraw(Claim&, const Limits&);
  static Claim claim(const AcquireSpec&, const OwnerToken&, Doubtful);
  // Returns the lease, unless its deadline has passed already.
  static AcquireResult hold(const AcquireSpec&, const OwnerToken&, const Granted&, Deadline begun, const Limits&,
                            const Doubt& = {}, bool contended = false, LateGrant = LateGrant::withdraw);
  // Withdraws the token in the background, unless none of its requests is in doubt.
  static void clean_up(const AcquireSpec&, const OwnerToken&, const Doubt&) noexcept;
  // The same after an exception, when any request may have been sent.
  static void clean_up_after_exception(const AcquireSpec&, const OwnerToken&, Doubt&) noexcept;

 private:
  static AcquireResult settle(const AcquireSpec&, const OwnerToken&, Acquisition, Deadline begun, const Limits&,
                              const Doubt& = {});
  static AcquireResult too_late(const AcquireSpec&, const OwnerToken&, const Limits&);
};

}  // namespace redlease::inline v0
