#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/resp/resp.hpp"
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

// Decides by the reply's first word alone, since the rest differs between servers and versions. The exceptions are
// "ERR unknown command" and "ERR max number of clients", which prove that nothing was executed.
REDLEASE_EXPORT ErrorReply classify(std::string_view error_text) noexcept;

// A command that a script called was refused, and that has ended the script.
struct ScriptRefusal {
  std::string_view reason;  // the command's error, without the position
  std::size_t line{0};      // of the script, from 1 on; 0: the server does not say
};

// Returns nothing for any other reply. That includes an error of Lua itself, which proves nothing about what the script
// has done.
std::optional<ScriptRefusal> script_refusal_in(const Reply&) noexcept;

// As classify, for the reason of such a refusal. Older servers put a position and a dash in front of its first word. A
// refusal by ACL has no first word of its own inside a script, and neither has a renamed command.
Errc classify_refusal(std::string_view error_text) noexcept;

// False if the error names another command than EVAL or EVALSHA, as the reply to a stray line of text does.
bool may_answer_script(std::string_view error_text) noexcept;

// Whether the server turns the connection away because it has reached maxclients.
bool is_server_full(std::string_view error_text) noexcept;

// Whether the server refused a command because it is a replica. `error_text`: of any command, also inside a script.
bool is_from_replica(std::string_view error_text) noexcept;

// Whether the server refused a command because the connection is not logged in.
bool is_logged_out(std::string_view error_text) noexcept;

// A sentence that says how to fix the error; empty if there is none.
std::string_view advice(Errc, std::string_view error_text) noexcept;

// Appends that sentence to the error's detail.
Error advised(Error, std::string_view error_text);

}  // namespace redlease::inline v0::detail
