#pragma once
#include <cstdint>
#include <optional>

#include "meta_expiry.hpp"
#include "redlease/types.hpp"

namespace redlease::testing_support {

// One lease at one server of a quorum: what lua/quorum_*.lua do, without the strings. Times are the server's, in
// microseconds.
// quorum_against_server_test.cpp compares it with a real one.
class QuorumServer {
 public:
  using Token = std::uint64_t;  // 0: none
  enum class Status : std::uint8_t { yes, busy, not_ours, repaired, too_late };
  struct Reply {
    Status status{};
    std::uint64_t fence{};      // of acquire and raise; of renew: granted to another since; 0: not
    Token holder{};             // if it is busy; 0: the token was given back before
    std::int64_t fence_time{};  // of acquire
  };

  // `not_after`, `proposed`: 0: none.
  Reply acquire(Token, Millis ttl, std::int64_t not_after, std::int64_t now, std::int64_t proposed);
  // `fence`: 0: the lease is not put back.
  Reply renew(Token, Millis ttl, std::uint64_t fence, std::int64_t not_after, std::int64_t now, bool min_hold = false);
  Reply raise(Token, std::uint64_t fence, std::int64_t now);
  // `unsettled`: an earlier request may still be on its way.
  Reply release(Token, bool unsettled, std::int64_t now, std::optional<Millis> min_hold = {});

  Token holder(std::int64_t now) const noexcept { return now / 1'000 <= last_ ? holder_ : 0; }
  Millis remaining(std::int64_t now) const noexcept { return Millis(last_ - now / 1'000); }  // while it is held
  std::uint64_t fence() const noexcept { return meta_ ? meta_->fence : 0; }

  Millis retention{600'000};

  // Mistakes, to see what they lead to.
  bool raises_anybody{false};  // also who does not hold the lease
  bool lowers_fences{false};   // it puts a lease back with its fence although another was granted a higher one since

 private:
  struct Meta {
    std::uint64_t fence{};
    Token token{};
    bool spent{false};
    std::int64_t since{};
    std::int64_t expiry{meta_stays};
  };
  void forget_expired(std::int64_t now) noexcept {
    holder_ = holder(now);
    if (meta_ && now / 1'000 > meta_->expiry) meta_.reset();
  }
  void lengthen(Millis ttl, std::int64_t now) noexcept;
  void hold(Token, Millis ttl, std::int64_t now) noexcept;

  Token holder_{0};
  std::int64_t last_{0};  // the millisecond in which the lease expires: it exists until the end of it
  std::optional<Meta> meta_{};
};

}  // namespace redlease::testing_support
