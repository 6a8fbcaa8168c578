#pragma once
// Decides when the program's credentials provider is called for one server: before the credentials expire, and with a
// backoff after failures. The CredentialCache uses it under its mutex. It does no I/O and reads no clock.
#include <algorithm>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/base/backoff.hpp"

namespace redlease::inline v0::detail {

class CredentialSchedule {
 public:
  static constexpr Millis min_backoff{50};
  static constexpr Millis max_urgent_backoff{1'000};  // the maximum while a connection waits for credentials
  static constexpr Millis max_backoff{30'000};
  // After a call of the provider has run for this long, another may start, so that a call which never returns does not
  // block all later ones.
  static constexpr Millis hung_after{10'000};
  static constexpr int max_calls{4};  // the most calls that may run at once, including those that hang

  // Returns when the provider should be called next. `urgent` says that a connection is waiting for credentials.
  Deadline next_call(bool urgent) const noexcept {
    if (calls_ == max_calls) return Deadline::max();
    Deadline due = refresh_at_;
    if (urgent) due = deadline_after(ended_, std::min<LeaseClock::duration>(backoff_.peek(), max_urgent_backoff));
    if (pending_since_) due = std::max(due, deadline_after(*pending_since_, hung_after));
    return due;
  }
  // Returns when the latest call of the provider started, or nothing if any call has returned since then.
  std::optional<Deadline> pending_since() const noexcept { return pending_since_; }
  bool idle() const noexcept { return calls_ == 0; }
  bool expired(Deadline now) const noexcept { return now >= expires_at_; }

  void on_call(Deadline now) noexcept {
    ++calls_;
    pending_since_ = now;
  }

  // Records that the provider has returned credentials. `after_refusal` says that the server had refused the previous
  // ones. The backoff then grows, because a provider that lags behind the server may return the refused credentials
  // many more times.
  void on_credentials(Deadline started, Deadline now, std::optional<Millis> valid_for, bool after_refusal) noexcept {
    on_return(now, /*back_off=*/after_refusal);
    expires_at_ = valid_for ? deadline_after(started, std::max(*valid_for, Millis(0))) : Deadline::max();
    refresh_at_ = Deadline::max();
    if (valid_for.value_or(Millis(0)) > Millis(0)) {
      refresh_at_ = std::max(deadline_after(started, *valid_for / 3 * 2), deadline_after(now, min_backoff));
    }
  }

  void on_failure(Deadline now) noexcept {
    on_return(now, /*back_off=*/true);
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
