#pragma once
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "redlease/detail/resp/connect.hpp"
#include "redlease/detail/resp/tls_loader.hpp"

namespace redlease::inline v0 {
using namespace detail;

// Loads the endpoint's TLS files and stores the resulting TLS context in the endpoint, as a Dialer does.
inline std::optional<Error> load_tls_files(Loop& loop, ServerConfig& endpoint) {
  const auto loader = std::make_shared<TlsLoader>(endpoint.tls);
  const Cancellation unlimited{};
  const Result<TlsChoice> choice = loop.run([&] { return loader->choose(loop, endpoint, unlimited); });
  if (!choice.has_value()) return choice.error();
  endpoint.tls_context = choice.value().context;
  return std::nullopt;
}

// Opens a connection on the calling thread. It first stops the loop's own thread for good, so that the test may destroy
// the connection without taking the loop's lock.
inline Result<std::unique_ptr<Connection>> connect_blocking(Loop& loop, ServerConfig to,
                                                            const Cancellation& cancellation) {
  loop.stop();
  if (to.kind == ServerConfig::Kind::tls) {
    if (std::optional<Error> error = load_tls_files(loop, to)) return *std::move(error);
  }
  return loop.run([&] { return connect(loop, to, cancellation); });
}

// Sends `text` in the form of a status reply, which a server can echo. Returns the text of the reply or of the error.
inline std::string echoed(Connection& connection, const std::string& text) {
  const auto encode = [&](Encoder& out) {
    out.output.append("+").append(text).append("\r\n");
    out.replies = 1;
  };
  const Cancellation cancellation{deadline_in(Millis(30'000)), {}};
  const auto replies = connection.loop().run([&] { return connection.call(encode, cancellation); });
  return replies.has_value() ? replies.value().at(0).text : replies.error().detail;
}

}  // namespace redlease::inline v0
