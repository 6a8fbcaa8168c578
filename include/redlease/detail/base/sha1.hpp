#pragma once
// SHA-1, as FIPS 180-4 specifies it. A waiter needs it to check the proof in a published grant, and it is the only hash
// function that a server offers to scripts. OpenSSL cannot be used for it, because a build without TLS does not have
// it.
#include <array>
#include <initializer_list>
#include <string_view>

#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

// Returns the SHA-1 of the parts' concatenation in lower-case hexadecimal digits, as a script's redis.sha1hex does.
// The tool uses it too.
REDLEASE_EXPORT std::array<char, 40> sha1_hex(std::initializer_list<std::string_view> parts) noexcept;

}  // namespace redlease::inline v0::detail
