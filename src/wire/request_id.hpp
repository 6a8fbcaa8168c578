#pragma once
// Replies are matched to requests by their order alone, so one surplus reply would give each later request the reply to
// another. Therefore a script's last argument is an ID, which its reply repeats: see store/redis/lua/lib/frame.lua.
#include <charconv>
#include <cstdint>
#include <string_view>

#include "../base/number.hpp"
#include "resp.hpp"
#include "server_errors.hpp"

namespace redlease::inline v0::detail {

// Removes the ID from a script's reply. False: the reply does not answer the request that has this ID. An error has no
// ID, and grants nothing.
inline bool strip_request_id(Reply& reply, std::uint64_t id) noexcept {
  if (reply.is_error()) return may_answer_script(reply.text);
  if (reply.kind == Reply::Kind::array)
    return reply.elements > 0 && number_in<std::uint64_t>(reply.items[--reply.elements].text) == id;
  if (reply.kind != Reply::Kind::text) return false;

  const char *const begin = reply.text.data(), *const end = begin + reply.text.size();
  std::uint64_t found = 0;
  const auto [separator, error] = std::from_chars(begin, end, found);
  if (error != std::errc{} || found != id || separator == end) return false;
  if (*separator == ' ') {
    reply.text.erase(0, static_cast<std::size_t>(separator - begin) + 1);
    return true;
  }
  const auto integer = number_in<long long>(std::string_view(separator + 1, end));
  if (*separator != ':' || !integer) return false;
  reply.kind = Reply::Kind::integer;
  reply.integer = *integer;
  reply.text.clear();
  return true;
}

}  // namespace redlease::inline v0::detail
