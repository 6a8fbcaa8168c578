#pragma once
#include <atomic>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>

#include "framework/servers/raw_client.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::login_tests {

inline std::string password_of(int version) { return "s3cret-" + std::to_string(version); }

/// Makes password_of(version) the only password of the user "app", and closes that user's connections.
inline void rotate(const RedisServer& server, int version) {
  RawClient admin(server.unix_url());
  admin.command({"ACL", "SETUSER", "app", "on", "resetpass", ">" + password_of(version), "~*", "+@all"});
  admin.command({"ACL", "SETUSER", "app", "&*"});  // Redis 6.0 refuses rules for channels, and needs none
  admin.command({"CLIENT", "KILL", "USER", "app"});
}

/// A fake store of secrets. options() returns ClientOptions whose credentials provider reads the current password from
/// it. A test can change the password's version, make the provider throw or hang, and count its calls.
class SecretStore {
 public:
  struct State {
    std::atomic<int> version{0}, calls{0}, running{0};
    std::atomic<bool> throws{false}, hangs{false};
  };
  ~SecretStore() { state_->hangs = false; }
  State* operator->() const { return state_.get(); }
  bool provider_exists() const { return state_.use_count() > 1; }

  ClientOptions options(std::optional<Millis> valid_for = {}) const {
    const auto provider = [state = state_, valid_for](const Endpoint&) {
      ++state->running;
      ++state->calls;
      while (state->hangs) std::this_thread::sleep_for(Millis(5));
      --state->running;
      if (state->throws) throw std::runtime_error("the vault is sealed");
      return Credentials{"app", password_of(state->version), valid_for};
    };
    return {.quarantine = Millis(0), .credentials = provider};
  }

 private:
  std::shared_ptr<State> state_{std::make_shared<State>()};
};

}  // namespace redlease::login_tests
