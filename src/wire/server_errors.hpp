#pragma once
#include <cstdint>
#include <string>
#include <string_view>

#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// What an error reply proves about its command.
enum class Proof : std::uint8_t {
  not_executed,  // raised before a script starts
  needs_eval,    // not executed; sending the script's text with EVAL helps
  may_have_run,  // possibly raised while the script ran
};

struct ErrorReply {
  Errc code;
  Proof proof;
};

// The part of an error reply that may be shown. Servers repeat the arguments of an unknown command, which may include
// passwords and tokens.
std::string_view quotable(std::string_view error_text) noexcept;

// Decides by the reply's first word alone, since the rest differs between servers and versions. The one exception is
// "ERR unknown command", which proves that nothing was executed.
REDLEASE_EXPORT ErrorReply classify(std::string_view error_text) noexcept;

// As classify, for a command that a script called and whose error the script caught. Older servers put a position and a
// dash in front of the first word. A refusal by ACL has no first word of its own there, and neither has a renamed
// command.
Errc classify_refusal(std::string_view error_text) noexcept;

// Whether an attempt may succeed a moment later, perhaps at another server.
inline bool is_transient(const std::error_code& code) noexcept {
  return code == Errc::connect_failed || code == Errc::connection_closed || code == Errc::timed_out ||
         code == Errc::not_ready || code == Errc::cancelled;
}

// Whether no server was reached, or it went silent.
inline bool is_unreachable(const std::error_code& code) noexcept {
  return code == Errc::connect_failed || code == Errc::connection_closed || code == Errc::timed_out ||
         code == Errc::resolve_failed;
}

// Whether the server refused a command because it is a replica. `error_text`: of any command, also inside a script.
bool is_from_replica(std::string_view error_text) noexcept;

// Whether the server refused a command because the connection is not logged in.
bool is_logged_out(std::string_view error_text) noexcept;

// A sentence that says how to fix the error; empty if there is none.
std::string_view advice(Errc, std::string_view error_text) noexcept;

// Appends that sentence to the error's detail.
Error advised(Error, std::string_view error_text);

}  // namespace redlease::inline v0::detail
