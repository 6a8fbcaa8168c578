#pragma once
// The library's error messages name C++ options, which mean nothing to a user of the tool. The commands pass them
// through these functions, which name the command line's flags instead. Any thread may call them.
#include <string>
#include <string_view>

#include "redlease/error.hpp"

namespace redlease::cli {

/// Replaces the names of C++ options in a message by the tool's flags. For example, "TlsOptions::ca_file" becomes
/// "--tls-ca".
std::string with_flags(std::string_view text);

/// The text of a library error for users of the tool. Always use this instead of Error::detail.
std::string user_message(const Error&);

}  // namespace redlease::cli
