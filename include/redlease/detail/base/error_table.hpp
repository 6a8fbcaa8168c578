#pragma once
// Tells whether another try can help after an error. WithdrawalQueue and the code that counts a quorum's votes call
// these functions to decide on a retry. They only read the constant table of error codes in error.ipp, so any thread
// may call them.
#include <system_error>

namespace redlease::inline v0::detail {

// Whether the error is permanent: every retry will fail until somebody changes the configuration or the data.
bool is_final(const std::error_code&) noexcept;

// Whether the error means that no server was reached, or that the server went silent. After a failover, another server
// may have taken its place.
bool is_unreachable(const std::error_code&) noexcept;

}  // namespace redlease::inline v0::detail
