#include "cli/base/exit_code.hpp"

#include <fmt/format.h>

#include <string>

#include "cli/base/flags.hpp"
#include "cli/base/text.hpp"

namespace redlease::cli {
namespace {

bool is_errc(const std::error_code& code) noexcept { return code.category() == make_error_code(Errc::busy).category(); }

// The tool's first request must also connect, which at a distant server can use up the default timeout each time.
std::string message_with_timeout_advice(const Error& error) {
  std::string message = user_message(error);
  const bool has_advice = message.contains("--op-timeout");
  if (has_advice) return message;
  if (error.code == Errc::timed_out) return with_sentence(message, "If the server is far away, raise --op-timeout");
  const bool may_be_timeout = error.code == Errc::unknown_outcome || error.code == Errc::no_quorum;
  if (!may_be_timeout) return message;
  return with_sentence(message, "If the cause is a server that is far away, raise --op-timeout");
}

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
  Failure converted(exit_for(error.code), code_name(error.code), message_with_timeout_advice(error));
  converted.is_transient = !error.is_final();
  return converted;
}

Failure unknown_outcome(Error cause) {
  cause.code = Errc::unknown_outcome;
  return failure(cause);
}

}  // namespace redlease::cli
