#pragma once
// Ties a connection to the login that it got from the CredentialCache. Through its ticket, a connection reports that
// the server refuses the login, and its Link learns of newer credentials. Event loops and helper threads share the
// status behind the tickets, without the mutex of the cache.
#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "redlease/detail/io/signal.hpp"

namespace redlease::inline v0::detail {

// The state that a CredentialCache shares with all connections to one server. Each login that the credentials provider
// returns gets a version number, starting at 1.
struct LoginStatus {
  std::atomic<std::uint64_t> last_refused{0};  // the latest version that the server has refused, or 0
  std::atomic<std::uint64_t> last_changed{0};  // the latest version whose user or password differed from the one before
  std::atomic<std::uint64_t> tickets{0};       // how many LoginTickets exist for this server
  Broadcast changed;                           // notified whenever a call of the provider ends
};

// A ticket's pointer to its LoginStatus, which keeps LoginStatus::tickets up to date.
class LoginStatusRef {
 public:
  LoginStatusRef() = default;
  explicit LoginStatusRef(std::shared_ptr<LoginStatus> status) noexcept : status_(std::move(status)) {
    if (status_) ++status_->tickets;
  }
  LoginStatusRef(const LoginStatusRef& other) noexcept : LoginStatusRef(other.status_) {}
  LoginStatusRef(LoginStatusRef&&) noexcept = default;
  LoginStatusRef& operator=(LoginStatusRef other) noexcept {
    status_.swap(other.status_);
    return *this;
  }
  ~LoginStatusRef() {
    if (status_) --status_->tickets;
  }

  LoginStatus* get() const noexcept { return status_.get(); }
  LoginStatus* operator->() const noexcept { return get(); }

 private:
  std::shared_ptr<LoginStatus> status_;
};

// Says which credentials a connection has logged in with. As long as a ticket exists, the cache keeps refreshing the
// credentials of its server.
struct LoginTicket {
  LoginStatusRef status{};
  std::uint64_t version{0};
  bool expires{false};

  // A ticket is empty if the Client has no credentials provider.
  explicit operator bool() const noexcept { return status.get() != nullptr; }
  bool is_outdated() const noexcept { return expires && status->last_changed > version; }

  // Tells the cache that the server refuses this login, so that the next connection asks the provider for a new one.
  void refuse() const noexcept {
    std::uint64_t known = status->last_refused;
    while (known < version) {
      if (status->last_refused.compare_exchange_weak(known, version)) return;
    }
  }
};

}  // namespace redlease::inline v0::detail
