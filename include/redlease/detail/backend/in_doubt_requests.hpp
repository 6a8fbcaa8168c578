#pragma once
// InDoubtRequests describes the acquire requests of one owner token that were sent but got no reply. The server may
// have executed them or may still do so, and a withdrawal of the token must take effect after them. The object also
// keeps the rest of what that withdrawal needs: which connection to use, and which queue entry to remove. It belongs
// first to the acquire, and then to its lease or its withdrawal. It is not thread-safe.
//
// There are two ways to know that such a request can no longer take effect:
//
// - A server executes the requests of a connection in order. So once a later request on the same connection has got its
//   reply, the request in doubt has either run already or will never run.
// - An acquire script carries a deadline, after which the server refuses it. This is all that is known of a request on
//   any other connection.
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "redlease/clock.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/resp/response.hpp"

namespace redlease::inline v0::detail {

class InDoubtRequests {
 public:
  // Returns whether no request is left that could store the token, or could have stored it unnoticed.
  bool empty() const noexcept { return refused_after_ == Deadline::min(); }
  // Returns the time from which the server refuses all the requests. A withdrawal that is sent earlier may overtake
  // them, and has to be repeated then. The result is Deadline::min() if empty(), and Deadline::max() if it is unknown.
  Deadline refused_after() const noexcept { return refused_after_; }
  // Returns the ID of the connection that carried the latest request in doubt, or 0 if there is none.
  std::uint64_t connection() const noexcept { return connection_; }

  // Records a request that got no reply on this connection, and that the server refuses from `refused_after` on. Only
  // the latest connection is remembered, so the requests on an earlier one can then end only by their deadlines. For a
  // request that cannot store the token, such as a release, pass Deadline::min(). The withdrawal then only follows it.
  void add(std::uint64_t connection, Deadline refused_after) noexcept {
    if (connection != connection_) unordered_until_ = refused_after_;
    connection_ = connection;
    refused_after_ = std::max(refused_after_, refused_after);
  }
  // Records that the token may be stored at any time until `refused_after`, whatever replies arrive meanwhile.
  void add_unordered(Deadline refused_after) noexcept {
    unordered_until_ = std::max(unordered_until_, refused_after);
    refused_after_ = std::max(refused_after_, refused_after);
  }
  // Takes the response to a later request of the token. If it is a reply on connection(), and not in doubt itself, that
  // connection's requests are no longer in doubt.
  void resolve_by(const Response& response) noexcept {
    if (!response.was_received() || response.delivery == Delivery::in_doubt) return;
    if (response.connection != connection_) return;
    REDLEASE_ASSERT(unordered_until_ <= refused_after_);
    connection_ = 0;
    refused_after_ = unordered_until_;
  }
  // Forgets all requests and the queue entry, because the token is replaced or somebody else withdraws it from now on.
  void clear() noexcept { *this = {}; }

  // Returns the connection that the next withdrawal should use, or 0 if it may use any. The first withdrawal follows
  // the requests on their connection, so that the server executes it after them. That connection may be dead, so later
  // withdrawals are not tied to it.
  std::uint64_t connection_for_withdrawal() const noexcept { return has_sent_withdrawal_ ? 0 : connection_; }
  void on_withdrawal_sent() noexcept { has_sent_withdrawal_ = true; }
  // Lets the next withdrawal count as the first one again.
  void restart_withdrawals() noexcept { has_sent_withdrawal_ = false; }

  // The token's entry in the server's queue of waiters, or an empty text. A withdrawal removes this entry too.
  const std::string& queue_entry() const noexcept { return queue_entry_; }
  void set_queue_entry(std::string entry) noexcept { queue_entry_ = std::move(entry); }

 private:
  Deadline refused_after_{Deadline::min()};
  // Like refused_after_, but only for the requests about which a reply on connection_ proves nothing.
  Deadline unordered_until_{Deadline::min()};
  std::uint64_t connection_{0};
  std::string queue_entry_;
  bool has_sent_withdrawal_{false};
};

}  // namespace redlease::inline v0::detail
