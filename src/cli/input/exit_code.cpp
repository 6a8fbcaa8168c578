#include "cli/input/exit_code.hpp"

#include <fmt/format.h>

#include "cli/input/flags.hpp"

namespace redlease::cli {

Exit exit_for(const std::error_code& code) noexcept {
  if (code.category() != category()) return Exit::unavailable;
  switch (static_cast<Errc>(code.value())) {
    case Errc::busy: return Exit::busy;
    case Errc::unknown_outcome: return Exit::unknown;
    case Errc::lost: return Exit::lost;
    case Errc::denied: return Exit::denied;
    case Errc::not_a_lease:
    case Errc::unsupported: return Exit::not_a_lease;
    default: return Exit::unavailable;
  }
}

Failure interrupted(int signal, std::string_view what) {
  return {128 + signal, "interrupted", fmt::format("interrupted {}", what)};
}

Failure failure(const Error& error) {
  Failure converted(exit_for(error.code), code_name(error.code), user_message(error));
  converted.is_transient = !detail::is_final(error.code);
  return converted;
}

}  // namespace redlease::cli
