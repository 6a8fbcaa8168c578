#include "redlease/detail/resp/connect.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "redlease/detail/resp/address_order.hpp"
#include "redlease/detail/resp/tls.hpp"

namespace redlease::inline v0::detail {
namespace {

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

// Connects to one address, and returns null if that fails. If `error` is not set then, the deadline has passed or a
// stop was requested.
Task<std::unique_ptr<Stream>> connect_to(Loop& loop, const SocketAddress& address, const Cancellation& cancellation,
                                         std::error_code& error) {
  error.clear();
  while (!loop.expired(cancellation)) {
    std::unique_ptr<Stream> stream = loop.system().connect(address, error);
    if (stream) {
      const bool ready = co_await loop.wait_ready(*stream, POLLOUT, cancellation);
      if (ready) error = stream->connect_error();
      if (ready && !error) co_return std::move(stream);
    }
    if (error != std::errc::resource_unavailable_try_again) break;
    // The listen queue of a unix socket is full. poll() cannot wait for that to change, so sleep and try again.
    error.clear();
    co_await loop.sleep_until(loop.now() + Millis(5), cancellation);
  }
  co_return nullptr;
}

struct ConnectedStream {
  std::unique_ptr<Stream> stream;
  ChosenAddress address;
};

Task<Result<ConnectedStream>> connect_to_any(Loop& loop, const ServerConfig& endpoint,
                                             const std::vector<SocketAddress>& addresses,
                                             const Cancellation& cancellation) {
  std::string failures;
  std::error_code error;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const Deadline now = loop.now();
    const Cancellation share{
        now + time_left(cancellation.deadline, now) / static_cast<LeaseClock::rep>(addresses.size() - i),
        cancellation.stop};
    std::unique_ptr<Stream> stream = co_await connect_to(loop, addresses[i], share, error);
    if (stream) {
      ConnectedStream connected{std::move(stream), {addresses[i], addresses.size(), now}};
      co_return std::move(connected);
    }
    if (cancellation.stop.stop_requested()) co_return cancelled(endpoint);
    if (addresses.size() > 1) failures += fmt::format("{}{}: ", i == 0 ? "" : "; ", numeric_host(addresses[i]));
    failures += error ? error.message() : "no answer to the connection attempt in time";
  }
  co_return Error{
      loop.now() >= cancellation.deadline ? Errc::timed_out : Errc::connect_failed,
      fmt::format("cannot connect to {}: {}; nothing was sent.{}", endpoint.display, failures, hint(error))};
}

}  // namespace

Task<Result<std::unique_ptr<Connection>>> connect(Loop& loop, const ServerConfig& endpoint,
                                                  const Cancellation& cancellation, std::string_view* step) {
  const auto begin_step = [step](std::string_view text) {
    if (step != nullptr) *step = text;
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
    auto error = co_await start_tls(loop, stream, endpoint, cancellation);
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
