#pragma once
// What each error code means for those who may try again. Every retry in the library and the tool decides by this.
#include <string_view>
#include <system_error>

#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

// Whether trying again cannot help until somebody changes the configuration or the data.
REDLEASE_EXPORT bool is_final(const std::error_code&) noexcept;

// Whether no server was reached, or the server went silent. Another one may have taken its place.
bool is_unreachable(const std::error_code&) noexcept;

// The enumerator's name, such as "timed_out".
REDLEASE_EXPORT std::string_view code_name(const std::error_code&) noexcept;

}  // namespace redlease::inline v0::detail
