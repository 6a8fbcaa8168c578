#pragma once
// Reads the reply of any script: its result, or what its error proves. There is no I/O here.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "redlease/detail/resp/response.hpp"

namespace redlease::inline v0::detail {

// Each of these reads one element of an array, and returns false if that has another type.
bool read_element(const Reply&, std::int64_t& number) noexcept;
bool read_element(const Reply&, std::string_view& text) noexcept;
bool read_element(const Reply&, const Reply*& array) noexcept;

// A script's result is an array: a word that says what happened, and then the values that belong to that word. Returns
// whether the reply has this word and exactly such values, and reads them. For example:
//
//   if (matches(reply, "granted", fence, now_us)) ...
//
// No reply is trusted to have the right form, since it may come from a proxy.
template <class... Values>
bool matches(const Reply& reply, std::string_view word, Values&... values) noexcept {
  if (reply.kind != Reply::Kind::array || reply.elements != 1 + sizeof...(values)) return false;
  const Reply& first = reply.items[0];
  if (first.kind != Reply::Kind::text || first.text != word) return false;
  [[maybe_unused]] std::size_t index = 0;
  return (read_element(reply.items[++index], values) && ...);
}

// The elements of a reply that is an array.
inline std::span<const Reply> elements_of(const Reply& array) noexcept { return {array.items.data(), array.elements}; }

// The command whose refusal has ended the script. Empty if there is none, or if the server does not say where it was.
std::string_view refused_command(const Response&) noexcept;

// The server's error text, without the position that it adds to an error inside a script. Empty if the reply is a
// result.
std::string_view error_text_of(const Reply&) noexcept;

// If the reply is an error, sets `error`, and `delivery` to what that proves. `key` is that of the lease, if it is
// known.
void interpret_error(Response&, std::string_view key = {});

// For a reply that is none of its script's results. Such a reply proves nothing, so this puts the response in doubt. It
// leaves a response alone that has failed already.
void reject_reply(Response&);

// Why there is no result. If the request is in doubt, the code is unknown_outcome.
Error failure_of(const Response&);

}  // namespace redlease::inline v0::detail
