#pragma once
#include <algorithm>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/base/backoff.hpp"

namespace redlease::inline v0::detail {

// Decides when the provider is called for one server. No I/O, no threads, no clock.
class CredentialSchedule {
 public:
  static constexpr Millis min_backoff{50};
  static constexpr Millis max_urgent_backoff{1'000};  // while a connection waits for credentials
  static constexpr Millis max_backoff{30'000};
  static constexpr Millis hung_after{10'000};  // one call that never returns must not block all later ones
  static constexpr int max_calls{4};           // at once, hung ones included

  // When the next call is due. `urgent`: a connection waits for it.
  Deadline next_call(bool urgent) const noexcept {
    if (calls_ == max_calls) return Deadline::max();
    const Deadline due =
        urgent ? deadline_after(ended_, std::min<LeaseClock::duration>(backoff_.peek(), max_urgent_backoff))
               : refresh_at_;
    return pending_since_ ? std::max(due, deadline_after(*pending_since_, hung_after)) : due;
  }
  // The start of the latest call, until any call returns.
  std::optional<Deadline> pending_since() const noexcept { return pending_since_; }
  bool idle() const noexcept { return calls_ == 0; }
  bool expired(Deadline now) const noexcept { return now >= expires_at_; }

  void on_call(Deadline now) noexcept { ++calls_, pending_since_ = now; }

  // `after_refusal`: the provider may lag behind the server, and return the refused credentials many more times.
  void on_credentials(Deadline started, Deadline now, std::optional<Millis> valid_for, bool after_refusal) noexcept {
    on_return(now, after_refusal);
    expires_at_ = valid_for ? deadline_after(started, std::max(*valid_for, Millis(0))) : Deadline::max();
    refresh_at_ = Deadline::max();
    if (valid_for.value_or(Millis(0)) > Millis(0)) {
      refresh_at_ = std::max(deadline_after(started, *valid_for / 3 * 2), deadline_after(now, min_backoff));
    }
  }

  void on_failure(Deadline now) noexcept {
    on_return(now, true);
    refresh_at_ = std::max(refresh_at_, deadline_after(now, backoff_.peek()));
  }

  void on_login() noexcept { backoff_.reset(); }

 private:
  void on_return(Deadline now, bool back_off) noexcept {
    --calls_;
    pending_since_.reset();
    ended_ = now;
    if (back_off) {
      backoff_.next();
    } else {
      backoff_.reset();
    }
  }

  int calls_{0};
  std::optional<Deadline> pending_since_;
  Backoff backoff_{min_backoff, max_backoff};
  Deadline ended_{};
  Deadline expires_at_{Deadline::min()};
  Deadline refresh_at_{Deadline::max()};
};

}  // namespace redlease::inline v0::detail
