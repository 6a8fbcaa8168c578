#pragma once
#include <string_view>

// Decides for all sources whether redlease has TLS: not without OpenSSL's headers, and not if REDLEASE_NO_TLS is
// defined.
#if !defined(REDLEASE_NO_TLS) && !__has_include(<openssl/ssl.h>)
#define REDLEASE_NO_TLS
#endif

namespace redlease::inline v0::detail {

#ifdef REDLEASE_NO_TLS
inline constexpr bool has_tls = false;
#else
inline constexpr bool has_tls = true;
#endif

// What to say where `has_tls` is false. It begins with the name of the member of ClientOptions that it is about.
inline constexpr std::string_view tls_missing =
    "tls needs OpenSSL, and this redlease was built without it. Install its headers (libssl-dev on Debian and Ubuntu) "
    "and build redlease again, without REDLEASE_NO_TLS and with REDLEASE_TLS=ON in CMake";

}  // namespace redlease::inline v0::detail
