#include "dialer.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "../base/nap.hpp"
#include "credential_cache.hpp"
#include "handshake.hpp"
#include "sentinels.hpp"
#include "server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

// How long the optional commands are left out after a connection seemed to be closed because of them. A network that
// breaks connections at the wrong moment looks the same. Without TIME each new connection costs one more round trip, so
// this time is short. A proxy then closes at most one connection every ten seconds.
constexpr std::chrono::seconds plain_for{10};

// Between two attempts to connect to the primary, while the sentinels are asked again.
constexpr Millis first_pause{10}, longest_primary_pause{100};

// An attempt to connect to a hung server ends when the caller stops it, or when another server has replaced this one.
class UntilReplaced {
 public:
  UntilReplaced(const Limits& limits, const std::stop_source& primary)
      : limits_{limits.deadline, end_.get_token()},
        by_caller_(limits.stop, [this] { end_.request_stop(); }),
        by_failover_(primary.get_token(), [this] { end_.request_stop(); }) {}
  const Limits& limits() const noexcept { return limits_; }

 private:
  std::stop_source end_;
  const Limits limits_;
  const std::stop_callback<std::function<void()>> by_caller_, by_failover_;
};

}  // namespace

Dialer::Dialer(Endpoint endpoint)
    : endpoint_(with_credential_cache(std::move(endpoint))), sentinels_([this] { return new Sentinels(endpoint_); }) {
  const ReplyReader probe;  // throws here, on the caller's thread, and not when a thread of ours connects
}

Dialer::~Dialer() = default;

Result<std::unique_ptr<Connection>> Dialer::open(const Limits& limits, Observer* observer) {
  const Deadline begun = LeaseClock::now();
  auto opened = node_ != nullptr              ? dial_node(limits)
                : endpoint_.sentinels.empty() ? dial(endpoint_, limits)
                                              : dial_primary(limits);
  if (observer != nullptr) {
    observer->connected({.server = server(),
                         .elapsed = LeaseClock::now() - begun,
                         .error = opened.has_value() ? nullptr : &opened.error()});
  }
  return opened;
}

Result<std::unique_ptr<Connection>> Dialer::dial(const Endpoint& endpoint, const Limits& limits) {
  if (!endpoint.credential_cache) return dial_with_login(endpoint, limits);
  CredentialCache& cache = *endpoint.credential_cache;
  for (bool retry = false;; retry = true) {
    const auto login = cache.get(endpoint, limits, retry);
    if (!login.has_value()) return login.error();
    const auto& [credentials, ticket] = login.value();
    Endpoint target = endpoint;
    if (!credentials.user.empty()) target.user = credentials.user;
    target.password = credentials.password.empty() ? std::nullopt : std::optional(credentials.password);
    auto opened = dial_with_login(target, limits);
    if (opened.has_value()) {
      cache.on_accepted(endpoint, ticket);
      opened.value()->set_login(ticket);
    }
    if (opened.has_value() || opened.error().code != Errc::denied) return opened;
    // Server and provider never change at the same instant. `denied` would end every wait in between.
    const bool rotating = cache.on_refused(endpoint, ticket);
    if (retry) return Error{rotating ? Errc::not_ready : Errc::denied, opened.error().detail};
  }
}

Result<std::unique_ptr<Connection>> Dialer::dial_with_login(const Endpoint& endpoint, const Limits& limits) {
  bool plain = LeaseClock::now() < plain_until();
  for (int tries = 1;; ++tries) {
    auto transport = connect(endpoint, limits);
    if (!transport.has_value()) return transport.error();
    // A proxy closes the connection on a command that it does not know, and drops its replies to the earlier ones. So
    // retry a closed connection with one command at a time. That tells such a proxy from a server in trouble.
    Handshake handshake(endpoint, plain, tries == 2 ? Handshake::Pace::one_by_one : Handshake::Pace::together);
    auto opened = Connection::open(endpoint, std::move(transport).value(), handshake, limits);
    if (opened.has_value()) return opened;
    if (handshake.closed_on_optional()) {
      plain = true;
      set_plain_until(deadline_in(plain_for));
    } else if (tries > 1 || opened.error().code != Errc::connection_closed) {
      return opened;
    }
  }
}

Result<std::unique_ptr<Connection>> Dialer::dial_node(const Limits& limits) {
  if (auto error = node_->address_error()) return *std::move(error);
  const std::stop_source primary = node_->primary();
  const UntilReplaced attempt(limits, primary);
  auto opened = dial(endpoint_, attempt.limits());
  if (!opened.has_value()) return node_->on_connect_error(opened.error(), limits);
  if (auto error = node_->verify(*opened.value(), attempt.limits())) return *std::move(error);
  opened.value()->end_with(primary);
  opened.value()->join(*node_, asking_);
  return opened;
}

Result<Primary> Dialer::find_primary(const Limits& limits) {
  try {
    return sentinels_.get().primary(limits);
  } catch (const std::system_error& error) {
    return Error{Errc::connect_failed,
                 fmt::format("no thread or descriptor to ask the sentinels with: {}", error.what())};
  }
}

Result<std::unique_ptr<Connection>> Dialer::dial_primary(const Limits& limits) {
  std::optional<Error> refusal;  // of an earlier attempt
  for (Millis pause = first_pause;; pause = std::min(pause * 2, longest_primary_pause)) {
    auto found = find_primary(limits);
    if (!found.has_value()) return found.error();
    const Primary& primary = found.value();
    const UntilReplaced attempt(limits, primary.given_up);
    auto opened = dial(primary.endpoint, attempt.limits());
    std::optional<Error> error;
    if (opened.has_value()) {
      error = sentinels_.get().verify(primary, *opened.value(), attempt.limits());
      if (!error) opened.value()->end_with(primary.given_up);
    } else {
      error = opened.error();
    }
    if (!error) return opened;
    sentinels_.get().on_failure(primary, *error);
    const Deadline next = deadline_in(pause);
    if (!is_passing(error->code) || limits.stop.stop_requested() || next >= limits.deadline) {
      // The attempt was ended by a failover.
      if (error->code == Errc::cancelled && !limits.stop.stop_requested()) error->code = Errc::timed_out;
      // The last attempt may have had almost no time, and then its timeout explains nothing.
      if (error->code == Errc::timed_out && refusal) error = std::move(refusal);
      error->detail += fmt::format(" (the primary of {})", endpoint_.display);
      return *std::move(error);
    }
    refusal = error->code == Errc::not_ready ? std::move(error) : std::nullopt;
    nap({next, limits.stop});
  }
}

}  // namespace redlease::inline v0::detail
