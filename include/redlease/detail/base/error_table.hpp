#pragma once
// Tells whether another try can help after an error. These functions only read their arguments and the constant table
// of error codes in error.ipp, so any thread may call them.
#include <system_error>

#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// Whether the error is permanent: every retry will fail until somebody changes the configuration or the data.
bool is_final(const std::error_code&) noexcept;

// Whether the error means that no server was reached, or that the server went silent. After a failover, another server
// may have taken its place.
bool is_unreachable(const std::error_code&) noexcept;

// Whether a write that has failed with this code may have been done, wholly or in part.
inline bool write_may_be_done(const std::error_code& code) noexcept {
  return code == Errc::unknown_outcome || code == Errc::command_failed || code == Errc::unconfirmed;
}

// Sets Error::may_have_written by the error's code. Each public call that writes passes its error through this, since
// the code alone does not tell a write from an acquire, which may be repeated after `unknown_outcome`.
inline Error as_write_error(Error error) noexcept {
  error.may_have_written = write_may_be_done(error.code);
  return error;
}

}  // namespace redlease::inline v0::detail
