#pragma once
#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "redlease/detail/backend/backend.hpp"

namespace redlease::inline v0::detail {

// An owner token that may still be on a server although no caller wants it any more.
struct PendingWithdrawal {
  std::string key, token;  // key: with the prefix
  Millis op_timeout{};
  InDoubtRequests in_doubt_requests{};  // the requests that may still create the lease
  Deadline expires_by{};                // by then its ttl has passed for certain
  std::optional<Millis> min_hold{};     // see ReleaseRequest
};

// Withdraws the orphans of one server in the background, until the server's reply is final or their ttl has passed. It
// must not add to an overload that caused them, so in the usual case an orphan costs one request, few are in flight,
// and while withdrawals fail, they are repeated one at a time with a backoff. Needs the loop's lock.
class WithdrawalQueue {
 public:
  static constexpr std::size_t max_in_flight = 64;
  // A server that accepts requests and never answers them could otherwise fill the memory.
  static constexpr std::size_t max_size = std::size_t{1} << 20;

  class Handler {
   public:
    virtual ~Handler() = default;
    // Sends one withdrawal. It may update the orphan's doubt, as Backend::release does.
    virtual Task<Released> withdraw(PendingWithdrawal&, const Cancellation&) = 0;
    // The orphan leaves the queue. `why_not`: why it was not withdrawn; no code if it was.
    virtual void on_end(const PendingWithdrawal&, const Error& /*why_not*/) noexcept {}
  };

  WithdrawalQueue(Loop& loop, Handler& handler) : loop_(loop), handler_(handler), changed_(loop) {}

  // If the orphan's requests are in doubt on a connection, its withdrawal is sent behind them before this returns.
  void add(PendingWithdrawal, Deadline not_before = Deadline::min());
  // For a Client that ends: every withdrawal is due now, and the first reply to it is final.
  void hurry();
  bool empty() const noexcept { return waiting_.empty() && in_flight_ == 0; }

 private:
  struct Entry {
    PendingWithdrawal withdrawal;
    Backoff backoff{Millis(50), Millis(5'000)};
  };
  // By the time when they are due. Deadline::min(): never tried, which goes before all retries.
  using Waiting = std::multimap<Deadline, Entry>;

  Task<void> run();
  Task<void> send(Waiting::node_type);
  void wake();

  Loop& loop_;
  Handler& handler_;
  Waiting waiting_;
  std::size_t in_flight_{0};
  Backoff backoff_{Millis(50), Millis(1'000)};
  std::optional<Deadline> next_retry_;  // set while withdrawals fail
  bool hurried_{false};
  Signal changed_;
  TaskGroup task_, requests_;
};

}  // namespace redlease::inline v0::detail
