#pragma once
// A sentinel announces which replica it has selected, and promotes that replica a moment later. The former primary is
// told only after several seconds. Meanwhile it confirms writes that its successor never gets, and so do the other
// replicas. So from that announcement on, a Client suspends its use of the primary until the successor is known.
//
// A failover can also get stuck, and no sentinel may say so for minutes. That is why a suspension ends by itself, and
// why it ends sooner for the renewal loop if a guard would otherwise be lost.
#include <atomic>
#include <stop_token>

#include "redlease/clock.hpp"
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/io/signal.hpp"

namespace redlease::inline v0::detail {

// Any thread may call ends_for_calls(). Everything else needs the lock of the renewal loop.
class Suspension {
 public:
  // The sentinels normally name the successor after about one second.
  static constexpr Millis max_length{5'000};

  // Exists while a renewal is pending. It ends the current suspension for all renewals by the given time, and also one
  // that begins meanwhile.
  class Limit : public ListHook<> {
   public:
    Limit(Suspension& suspension, Deadline until) noexcept : until_(until) {
      suspension.limits_.push_back(*this);
      suspension.apply(*this);
    }

   private:
    friend class Suspension;
    const Deadline until_;
  };

  // `shortened` is notified when a Limit brings the end forward.
  explicit Suspension(Broadcast& shortened) noexcept : shortened_(shortened) {}

  void begin(Deadline now) noexcept {
    ends_for_calls_ = now + max_length;
    ends_for_renewals_ = now + max_length;
    limits_.for_each([this](const Limit& limit) { apply(limit); });
    active_.request_stop();
  }
  // Call this when there is a new primary.
  void reset() noexcept {
    ends_for_calls_ = Deadline::min();
    ends_for_renewals_ = Deadline::min();
  }

  // Returns a token that is stopped if calls are suspended now, or as soon as they are.
  std::stop_token stop_token(Deadline now) {
    if (active_.stop_requested() && now >= ends_for_calls()) active_ = std::stop_source();
    return active_.get_token();
  }
  // Returns whether this primary is suspended, or has ever been.
  bool has_begun() const noexcept { return ends_for_calls() != Deadline::min(); }
  Deadline ends_for_calls() const noexcept { return ends_for_calls_; }
  Deadline ends_for_renewals() const noexcept { return ends_for_renewals_; }

 private:
  void apply(const Limit& limit) noexcept {
    if (limit.until_ >= ends_for_renewals_) return;
    ends_for_renewals_ = limit.until_;
    shortened_.notify_all();
  }

  Broadcast& shortened_;
  std::atomic<Deadline> ends_for_calls_{Deadline::min()};
  Deadline ends_for_renewals_{Deadline::min()};
  IntrusiveList<Limit> limits_;
  std::stop_source active_;
};

}  // namespace redlease::inline v0::detail
