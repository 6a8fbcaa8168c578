#pragma once
// What each error code means for those who may try again. Every retry in the library decides by this.
#include <system_error>

namespace redlease::inline v0::detail {

// Whether trying again cannot help until somebody changes the configuration or the data.
bool is_final(const std::error_code&) noexcept;

// Whether no server was reached, or the server went silent. Another one may have taken its place.
bool is_unreachable(const std::error_code&) noexcept;

}  // namespace redlease::inline v0::detail
