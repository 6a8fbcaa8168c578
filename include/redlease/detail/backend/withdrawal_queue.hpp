#pragma once
// If an acquire ends in doubt or a release fails, an owner token may remain on the server and block others until its
// ttl ends. A WithdrawalQueue removes such tokens in the background. `Withdrawals` and the quorum's DeferredReleases
// keep one for each server, and use it under their loop's lock.
#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "redlease/detail/backend/backend.hpp"

namespace redlease::inline v0::detail {

// An owner token that may still be on a server although no caller wants it any more.
struct PendingWithdrawal {
  std::string key, token;  // the key includes the Client's prefix
  Millis op_timeout{};
  InDoubtRequests in_doubt_requests{};  // the requests that may still create the lease
  Deadline expires_by{};                // by this time the lease has certainly expired, so the attempts end
  std::optional<Millis> min_hold{};     // the key must remain for this long after its grant
};

// Repeats each withdrawal until a reply proves that the token is gone for good, or until the lease has expired anyway.
//
// Requests are often in doubt because the server is overloaded, and the queue must not make that worse. So a token
// usually costs one request, only a few are in flight, and while withdrawals fail, they are repeated one at a time with
// a backoff.
class WithdrawalQueue {
 public:
  static constexpr std::size_t max_in_flight = 64;
  // The queue is bounded, because a server that accepts requests and never replies could otherwise fill the memory.
  static constexpr std::size_t max_size = std::size_t{1} << 20;

  class Handler {
   public:
    virtual ~Handler() = default;
    // Sends one withdrawal. It may update the withdrawal's in_doubt_requests, as Backend::release does.
    virtual Task<Released> withdraw(PendingWithdrawal&, const Cancellation&) = 0;
    // Is called when a withdrawal leaves the queue. `why_not` says why it was given up, and has no code if it
    // succeeded.
    virtual void on_end(const PendingWithdrawal&, const Error& /*why_not*/) noexcept {}
  };

  WithdrawalQueue(Loop& loop, Handler& handler) : loop_(loop), handler_(handler), changed_(loop) {}

  // Adds a withdrawal. If its token has requests in doubt on a known connection, the withdrawal is sent after them on
  // that connection before this function returns.
  void add(PendingWithdrawal);
  // Makes every withdrawal due now, and lets each end at its first success, although a delayed acquire could still
  // arrive after it. A Client that is being destroyed needs this, because it cannot wait for long.
  void hurry();
  bool empty() const noexcept { return waiting_.empty() && in_flight_ == 0; }

 private:
  // A failed withdrawal leaves its name busy, so it is repeated this soon after the server is back.
  static constexpr Millis max_pause_after_failure{1'000};

  struct Entry {
    PendingWithdrawal withdrawal;
    Backoff backoff{Millis(50), Millis(5'000)};
  };
  // The withdrawals, sorted by the time when they are due. New ones have Deadline::min(), so they go before all
  // retries.
  using Waiting = std::multimap<Deadline, Entry>;

  Task<void> run();
  Task<void> send(Waiting::node_type);
  void wake();
  // Returns when a withdrawal that is due at `due` may be sent, or Deadline::max() while too many are in flight.
  Deadline send_time(Deadline due) const noexcept;

  Loop& loop_;
  Handler& handler_;
  Waiting waiting_;
  std::size_t in_flight_{0};
  Backoff backoff_{Millis(50), max_pause_after_failure};
  std::optional<Deadline> next_retry_;  // while withdrawals fail, the earliest time for the next retry
  bool hurried_{false};
  Signal changed_;
  TaskGroup task_, requests_;
};

}  // namespace redlease::inline v0::detail
