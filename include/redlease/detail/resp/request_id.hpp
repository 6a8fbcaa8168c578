#pragma once
// Replies are matched to requests by their order alone, so one surplus reply would give each later request the reply to
// another. Therefore a script's last argument is an ID, which its reply repeats: see src/lua/lib/frame.lua.
#include <cstdint>
#include <string_view>

#include "redlease/detail/base/number.hpp"
#include "redlease/detail/resp/resp.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {

// Removes the ID from a script's reply. False: the reply does not answer the request that has this ID. An error has no
// ID, and grants nothing.
inline bool strip_request_id(Reply& reply, std::uint64_t id) noexcept {
  if (reply.is_error()) return may_answer_script(reply.text);
  if (reply.kind == Reply::Kind::array)
    return reply.elements > 0 && number_in<std::uint64_t>(reply.items[--reply.elements].text) == id;
  if (reply.kind != Reply::Kind::text) return false;

  std::string_view rest = reply.text;
  if (take_digits(rest) != static_cast<std::int64_t>(id)) return false;
  if (take_char(rest, ' ')) {
    reply.text.erase(0, reply.text.size() - rest.size());
    return true;
  }
  const auto integer = rest.empty() ? 1 : take_char(rest, ':') ? number_in<long long>(rest) : std::nullopt;
  if (!integer) return false;
  reply.kind = Reply::Kind::integer;
  reply.integer = *integer;
  reply.text.clear();
  return true;
}

}  // namespace redlease::inline v0::detail
