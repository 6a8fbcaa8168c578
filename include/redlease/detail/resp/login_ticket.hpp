#pragma once
#include <atomic>
#include <cstdint>
#include <memory>

#include "redlease/detail/io/signal.hpp"

namespace redlease::inline v0::detail {

// What a CredentialCache shares with the connections to one server. Logins are numbered from 1.
struct LoginStatus {
  std::atomic<std::uint64_t> last_refused{0};
  std::atomic<std::uint64_t> last_changed{0};  // the latest that differed from the one before
  Broadcast changed;                           // a call of the provider has ended
};

// Says which credentials a connection logged in with. While a ticket exists, the cache keeps those of its server fresh.
// It takes no lock, so a hung provider blocks no loop.
struct LoginTicket {
  std::shared_ptr<LoginStatus> status{};
  std::uint64_t version{0};
  bool expires{false};

  // False: there is no provider.
  explicit operator bool() const noexcept { return status != nullptr; }
  bool is_outdated() const noexcept { return expires && status->last_changed > version; }

  // Notifies the cache that the server refuses them.
  void refuse() const noexcept {
    std::uint64_t known = status->last_refused;
    while (known < version && !status->last_refused.compare_exchange_weak(known, version)) continue;
  }
};

}  // namespace redlease::inline v0::detail
