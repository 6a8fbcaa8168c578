#include "redlease/detail/resp/connect.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "redlease/detail/resp/address_order.hpp"
#include "redlease/detail/resp/tls.hpp"

namespace redlease::inline v0::detail {
namespace {

// Each address of a host gets its turn within this time. An attempt to connect may be much longer, above all during an
// outage, but a silent address must not delay the others by more because of that.
constexpr LeaseClock::duration max_round = Millis(1'000);

Error cancelled(const ServerConfig& endpoint) {
  return {Errc::cancelled, fmt::format("stopped while connecting to {}; nothing was sent", endpoint.display)};
}

std::string hint(const std::error_code& error) {
  if (error == std::errc::connection_refused || error == std::errc::no_such_file_or_directory) {
    return " Is the server running there?";
  }
  if (error == std::errc::too_many_files_open) return " Raise the process' limit of open files.";
  return "";
}

// How far connecting to one address has got.
struct AddressAttempt {
  std::unique_ptr<Stream> stream;  // null if no attempt is in progress
  Deadline begun{};
  std::error_code error;  // why the latest attempt has failed
};

// Connects to one address, or goes on waiting for the attempt that is in progress. Returns whether it is connected. If
// not, and the attempt has no error, the deadline has passed or a stop was requested.
Task<bool> connect_to(Loop& loop, const SocketAddress& address, const Cancellation& cancellation,
                      AddressAttempt& attempt) {
  if (!attempt.stream) attempt.begun = loop.now();
  while (!loop.expired(cancellation)) {
    attempt.error.clear();
    if (!attempt.stream) attempt.stream = loop.system().connect(address, attempt.error);
    if (attempt.stream) {
      const bool ready = co_await loop.wait_ready(*attempt.stream, POLLOUT, cancellation);
      if (!ready) break;
      attempt.error = attempt.stream->connect_error();
      if (!attempt.error) co_return true;
      attempt.stream.reset();
    }
    if (attempt.error != std::errc::resource_unavailable_try_again) break;
    // The listen queue of a unix socket is full. poll() cannot wait for that to change, so sleep and try again.
    attempt.error.clear();
    co_await loop.sleep_until(loop.now() + Millis(5), cancellation);
  }
  co_return false;
}

// Returns when the turn with this number ends, if `count` addresses take turns. Those that have not had a turn yet
// share the time that is left.
Deadline end_of_turn(std::size_t turn, std::size_t count, Deadline now, Deadline deadline) noexcept {
  if (count == 1) return deadline;
  const std::size_t sharers = turn < count ? count - turn : 1;
  const LeaseClock::duration share = time_left(deadline, now) / static_cast<LeaseClock::rep>(sharers);
  return now + std::min(share, max_round / static_cast<LeaseClock::rep>(count));
}

struct ConnectedStream {
  std::unique_ptr<Stream> stream;
  ChosenAddress address;
};

// The addresses take turns until one accepts, all have failed, or the time is over. An attempt stays open between its
// turns, because the address may only be slow. An address that has refused is asked again, since it may be restarting.
Task<Result<ConnectedStream>> connect_to_any(Loop& loop, const ServerConfig& endpoint,
                                             const std::vector<SocketAddress>& addresses,
                                             const Cancellation& cancellation) {
  std::vector<AddressAttempt> attempts(addresses.size());
  const auto has_failed = [](const AddressAttempt& attempt) { return static_cast<bool>(attempt.error); };
  for (std::size_t turn = 0; !loop.expired(cancellation) && !std::ranges::all_of(attempts, has_failed); ++turn) {
    const std::size_t i = turn % addresses.size();
    const Cancellation limit{end_of_turn(turn, addresses.size(), loop.now(), cancellation.deadline), cancellation.stop};
    const bool is_connected = co_await connect_to(loop, addresses[i], limit, attempts[i]);
    if (!is_connected) continue;
    ConnectedStream connected{std::move(attempts[i].stream),
                              {addresses[i], addresses.size(), attempts[i].begun, loop.now()}};
    co_return std::move(connected);
  }
  if (cancellation.stop.stop_requested()) co_return cancelled(endpoint);

  std::string failures;
  std::error_code error;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    error = attempts[i].error;
    if (addresses.size() > 1) failures += fmt::format("{}{}: ", i == 0 ? "" : "; ", numeric_host(addresses[i]));
    failures += error ? error.message() : "no answer to the connection attempt in time";
  }
  co_return Error{
      loop.now() >= cancellation.deadline ? Errc::timed_out : Errc::connect_failed,
      fmt::format("cannot connect to {}: {}; nothing was sent.{}", endpoint.display, failures, hint(error))};
}

}  // namespace

Task<Result<std::unique_ptr<Connection>>> connect(Loop& loop, const ServerConfig& endpoint,
                                                  const Cancellation& cancellation, ConnectProgress* progress) {
  const auto begin_step = [progress](std::string_view text) {
    if (progress != nullptr) progress->step = text;
  };
  Resolved host;
  if (endpoint.kind == ServerConfig::Kind::unix_socket) {
    host.addresses.push_back(unix_address(endpoint.path));
  } else {
    begin_step("the name server has not answered");
    auto resolved = co_await loop.system().resolve(loop, endpoint.host, endpoint.port, cancellation);
    if (!resolved.has_value()) co_return resolved.error();
    host = std::move(resolved).value();
    put_failed_addresses_last(host.addresses);
  }
  begin_step("no address of the host has accepted a connection");
  auto connected = co_await connect_to_any(loop, endpoint, host.addresses, cancellation);
  if (!connected.has_value()) co_return connected.error();
  std::unique_ptr<Stream>& stream = connected.value().stream;
  if (endpoint.kind == ServerConfig::Kind::tls) {
    begin_step(
        "the TLS handshake has not ended. Does the server hang, is the timeout too short, or is this not its TLS "
        "port?");
    const HandshakeStep step(progress, loop.now() + handshake_patience(endpoint, {}), cancellation);
    auto error = co_await start_tls(loop, stream, endpoint, step.limit);
    if (error) {
      if (error->code == Errc::connection_closed) note_failed_address(connected.value().address);
      co_return *std::move(error);
    }
  }
  auto connection = std::make_unique<Connection>(loop, std::move(stream), endpoint.display);
  connection->set_address(connected.value().address);
  connection->close_on(host.outdated);
  co_return std::move(connection);
}

}  // namespace redlease::inline v0::detail
