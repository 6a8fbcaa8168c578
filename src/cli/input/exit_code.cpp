#include "cli/input/exit_code.hpp"

#include <fmt/format.h>

#include "cli/input/flags.hpp"

namespace redlease::cli {
namespace {

bool is_errc(const std::error_code& code) noexcept { return code.category() == make_error_code(Errc::busy).category(); }

}  // namespace

std::string_view code_name(const std::error_code& code) noexcept {
  return is_errc(code) ? to_string(static_cast<Errc>(code.value())) : "system_error";
}

Exit exit_for(const std::error_code& code) noexcept {
  if (!is_errc(code)) return Exit::unavailable;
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
  converted.is_transient = !error.is_final();
  return converted;
}

}  // namespace redlease::cli
