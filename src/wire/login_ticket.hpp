#pragma once
#include <atomic>
#include <cstdint>
#include <memory>

namespace redlease::inline v0::detail {

// Says which credentials of a CredentialCache a connection logged in with. While a ticket exists, the cache keeps the
// credentials of its server fresh.
struct LoginTicket {
  std::shared_ptr<std::atomic<std::uint64_t>> last_refused{};  // one for each server. Null: there is no provider
  std::uint64_t version{0};

  // Tells the cache that the server refuses them. Takes no lock, so the thread that renews may call it.
  void refuse() const noexcept {
    std::uint64_t known = last_refused->load();
    while (known < version && !last_refused->compare_exchange_weak(known, version)) {
    }
  }
};

}  // namespace redlease::inline v0::detail
