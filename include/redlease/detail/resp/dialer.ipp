#include "redlease/detail/resp/dialer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/resp/address_order.hpp"
#include "redlease/detail/resp/connect.hpp"
#include "redlease/detail/resp/credential_cache.hpp"
#include "redlease/detail/resp/handshake.hpp"
#include "redlease/detail/resp/tls_loader.hpp"

namespace redlease::inline v0::detail {
namespace {

// Some proxies close the connection on optional commands such as TIME. When that seems to have happened, handshakes
// leave those commands out for this long. The period is short, because a network fault can be mistaken for such a
// proxy, and leaving out TIME has a cost: each new connection then needs one more round trip to read the server's
// clock. The drawback is that the commands are tried again after each period, and such a proxy then closes a connection
// again.
constexpr std::chrono::seconds minimal_handshake_for{10};

// Returns the explanation for a request that times out while the handshake is still running.
std::string_view unanswered_login(const ServerConfig& endpoint) noexcept {
  if (!endpoint.may_lack_tls())
    return "the server did not reply. Does it hang, is it overloaded, or is the timeout too short?";
  return "the server did not reply. Does it hang, is it overloaded, or is the timeout too short? If it speaks TLS on "
         "this port, the URL must begin with rediss://";
}

Task<std::optional<Error>> shake_hands(Connection& connection, Handshake& handshake, const Cancellation& cancellation) {
  Loop& loop = connection.loop();
  for (;;) {
    std::string commands;
    const std::size_t count = handshake.append_next(commands);
    if (count == 0) co_return handshake.refusal();
    const auto encode = [&](Encoder& out) {
      out.output += commands;
      out.replies = static_cast<std::uint32_t>(count);
    };
    Response response;
    const auto on_reply = [&](const Reply& reply) {
      const bool is_time = handshake.on_reply(reply);
      if (is_time) connection.state().clock.on_time_reply(response.sent_at, loop.cached_now(), reply);
    };
    Request request(loop, encode, cancellation.deadline, response);
    request.on_reply = on_reply;
    connection.send(request);
    const bool done = co_await request.wait(cancellation);
    if (!done) connection.give_up(request, cancellation.stop.stop_requested());
    if (!response.has_reply()) co_return handshake.on_closed(std::move(response.error));
  }
}

}  // namespace

Dialer::Dialer(Loop& loop, ServerConfig endpoint) : loop_(loop), endpoint_(std::move(endpoint)) {}

bool Dialer::is_shaking_hands() const noexcept {
  Deadline until = Deadline::min();
  progress_.handshakes.for_each([&](const HandshakeStep& each) { until = std::max(until, each.patient_until); });
  return loop_.cached_now() < until;
}

HandshakeStep Dialer::handshake_step(const Connection& connection, const Cancellation& attempt) noexcept {
  const Deadline now = loop_.now();
  return {&progress_, now + handshake_patience(endpoint_, now - connection.address().accepted_at), attempt};
}

void Dialer::report_tls_warning() {
  if (!endpoint_.tls_loader) return;
  const std::optional<Error> warning = endpoint_.tls_loader->take_warning();
  if (warning) loop_.report({.kind = Event::Kind::tls_reload_failed, .server = server(), .error = &*warning});
}

Task<Opened> Dialer::dial(const ServerConfig& endpoint, const Cancellation& cancellation) {
  dialed_ = endpoint.display;
  if (endpoint.kind == ServerConfig::Kind::tls) return dial_with_tls(endpoint, cancellation);
  return dial_with_credentials(endpoint, cancellation);
}

// With TLS 1.3, a server refuses a client certificate only after the TLS handshake. So this function waits for the
// login too before it decides whether the TLS files have worked.
Task<Opened> Dialer::dial_with_tls(const ServerConfig& endpoint, const Cancellation& cancellation) {
  ServerConfig target = endpoint;
  if (!target.tls_loader) target.tls_loader = std::make_shared<TlsLoader>(target.tls);
  begin_step("this process is still loading its TLS files");
  const Result<TlsChoice> choice = co_await target.tls_loader->choose(loop_, target, cancellation);
  if (!choice.has_value()) co_return choice.error();
  target.tls_context = choice.value().context;

  Opened opened = co_await dial_with_credentials(target, cancellation);
  if (opened.has_value()) {
    target.tls_loader->on_connected(choice.value());
    co_return std::move(opened);
  }
  const std::string& rotation = choice.value().rotation;
  if (opened.error().code != Errc::tls_failed || rotation.empty()) co_return std::move(opened);
  // The certificate files may be in the middle of a rotation, since they never all change at the same instant. So the
  // error is `not_ready`, after which a caller that waits for a lease tries again. `tls_failed` would end its wait.
  co_return Error{Errc::not_ready, with_sentence(opened.error().detail, rotation)};
}

Task<Opened> Dialer::dial_with_credentials(const ServerConfig& endpoint, const Cancellation& cancellation) {
  if (!endpoint.credential_cache) co_return co_await dial_with_login(endpoint, cancellation);
  CredentialCache& cache = *endpoint.credential_cache;
  for (bool retry = false;; retry = true) {
    begin_step("ClientOptions::credentials gave no login");
    const auto login = co_await cache.get(loop_, endpoint, cancellation, retry);
    if (!login.has_value()) co_return login.error();
    const Credentials& credentials = login.value().credentials;
    const LoginTicket& ticket = login.value().ticket;
    ServerConfig target = endpoint;
    if (!credentials.user.empty()) target.user = credentials.user;
    target.password = credentials.password;

    Opened opened = co_await dial_with_login(target, cancellation);
    if (opened.has_value()) {
      cache.on_accepted(endpoint, ticket);
      opened.value()->set_login(ticket);
    }
    if (opened.has_value() || opened.error().code != Errc::denied) co_return std::move(opened);
    // When a password is rotated, the server and the credentials provider never change at the same instant. In between,
    // the error is `not_ready`, after which a caller that waits for a lease tries again. `denied` would end its wait.
    const bool rotating = cache.on_refused(endpoint, ticket);
    if (retry) co_return Error{rotating ? Errc::not_ready : Errc::denied, opened.error().detail};
  }
}

Task<Opened> Dialer::dial_with_login(const ServerConfig& endpoint, const Cancellation& cancellation) {
  bool minimal = loop_.now() < minimal_until_;
  for (int attempt = 1;; ++attempt) {
    Opened opened = co_await connect(loop_, endpoint, cancellation, &progress_);
    if (!opened.has_value()) co_return std::move(opened);
    Connection& connection = *opened.value();
    address_count_ = connection.address().choices;
    begin_step(unanswered_login(endpoint));
    // A proxy closes the connection on a command that it does not know, and drops its replies to the earlier ones. So
    // if the server closes the connection during the handshake, the next attempt sends one command at a time. Such a
    // proxy then answers the first commands, which distinguishes it from a failing server.
    const bool is_first_retry = attempt == 2;
    Handshake handshake(endpoint, minimal, is_first_retry ? Handshake::Pace::one_by_one : Handshake::Pace::together);

    // The eviction policy is read once for each server, and only if an observer wants to hear of the risk.
    const bool is_unchecked = endpoint.checks_eviction && endpoint.display != checked_server_;
    const bool checks_eviction = !minimal && is_unchecked && loop_.wants_report(Event::Kind::eviction_risk);
    if (checks_eviction) handshake.ask_for_eviction_policy();
    if (endpoint.asks_for_slots) {
      connection.reader().raise_size_limits();
      handshake.ask_for_slots(connection.slots_reply());
    }
    const HandshakeStep step = handshake_step(connection, cancellation);
    std::optional<Error> error = co_await shake_hands(connection, handshake, step.limit);
    if (checks_eviction && (!error || handshake.closed_on_optional())) checked_server_ = endpoint.display;
    if (const std::optional<Error>& risk = handshake.eviction_risk())
      loop_.report_once({.kind = Event::Kind::eviction_risk, .server = endpoint.display, .error = &*risk});

    if (!error && connection.is_open()) {
      logged_in_at_ = loop_.cached_now();
      if (endpoint.has_connected) *endpoint.has_connected = true;
      if (endpoint.asks_for_slots) connection.reader().restore_size_limits();
      co_return std::move(opened);
    }
    if (handshake.closed_on_optional()) {
      minimal = true;
      minimal_until_ = loop_.now() + minimal_handshake_for;
      continue;
    }
    if (handshake.closed_without_reply()) note_failed_address(connection.address());
    if (!error) co_return connection.error();
    if (attempt > 1 || error->code != Errc::connection_closed) co_return *std::move(error);
  }
}

}  // namespace redlease::inline v0::detail
