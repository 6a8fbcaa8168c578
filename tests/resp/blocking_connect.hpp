#pragma once
#include <string>

#include "redlease/detail/resp/connect.hpp"

namespace redlease::inline v0 {
using namespace detail;

inline Result<std::unique_ptr<Connection>> connect_blocking(Loop& loop, const ServerConfig& to, const Limits& limits) {
  return loop.run([&] { return connect(loop, to, limits); });
}

// Sends `text` in the form of a status reply, which a server can echo. Returns the text of the reply or of the error.
inline std::string echoed(Connection& connection, const std::string& text) {
  const auto encode = [&](Encoder& out) {
    out.output.append("+").append(text).append("\r\n");
    out.replies = 1;
  };
  const Limits limits{deadline_in(Millis(30'000)), {}};
  const auto replies = connection.loop().run([&] { return connection.call(encode, limits); });
  return replies.has_value() ? replies.value().at(0).text : replies.error().detail;
}

}  // namespace redlease::inline v0
