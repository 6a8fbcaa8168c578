#pragma once
// Decides at compile time whether redlease supports TLS. It does, unless OpenSSL's headers are missing or
// REDLEASE_NO_TLS is defined. Every file that tests that macro must include this header first.
#include <string_view>

#include "redlease/options.hpp"

#if !defined(REDLEASE_NO_TLS) && !__has_include(<openssl/ssl.h>)
#define REDLEASE_NO_TLS
#endif

namespace redlease::inline v0::detail {

#ifdef REDLEASE_NO_TLS
inline constexpr bool has_tls = false;
#else
inline constexpr bool has_tls = true;
#endif

// The error message for a program that asks for TLS in a build without it. Like all messages of validate(), it begins
// with the name of the option.
inline constexpr std::string_view tls_missing =
    "tls needs OpenSSL, and this redlease was built without it. Install its headers (libssl-dev on Debian and Ubuntu) "
    "and build redlease again, without REDLEASE_NO_TLS and with REDLEASE_TLS=ON in CMake";

// Returns whether any of the options differs from its default.
inline bool asks_for_tls(const TlsOptions& o) noexcept {
  if (!o.verify || !o.verify_name) return true;
  return !(o.ca_file.empty() && o.cert_file.empty() && o.key_file.empty() && o.server_name.empty());
}

}  // namespace redlease::inline v0::detail
