#pragma once
// These helpers read the reply of any script: the values in its result, or what its error proves about whether it ran.
// execute() and the decoders of replies use them. They do no I/O and can run on any thread.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "redlease/detail/resp/response.hpp"

namespace redlease::inline v0::detail {

// Each of these functions reads one element of an array. It returns false if the element is not of the type that is
// asked for.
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

// If the script has failed because the server refused one of its commands, returns that command's name. The result is
// empty otherwise, and also if the server does not name the script's line.
std::string_view refused_command(const Response&) noexcept;

// Returns the server's error text, without the script's name and line number, which the server adds to an error inside
// a script. The result is empty if the reply is no error.
std::string_view error_text_of(const Reply&) noexcept;

// If the reply is an error, this sets Response::error, and sets Response::delivery to say whether the script may have
// run. `key` is the lease's key, if it is known, and is used only in the text of the error.
void interpret_error(Response&, std::string_view key = {});

// A decoder calls this if the reply has an unexpected form. Such a reply leaves open whether the script has run, so the
// response is marked as in doubt. A response that has failed already is left alone.
void reject_reply(Response&);

// Returns the error to report for a response that has no result. If the request is in doubt, the code is
// `unknown_outcome`.
Error failure_of(const Response&);

}  // namespace redlease::inline v0::detail
