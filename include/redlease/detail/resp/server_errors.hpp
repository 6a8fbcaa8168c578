#pragma once
// Interprets the error replies of servers: which Errc they stand for, whether the command may have run, and what the
// user can do. The Connection, the Handshake and the backends use these functions. They have no state, so any thread
// may call them.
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
  not_executed,  // the server refused the command before it ran
  needs_eval,    // the server lacks the script, so it must be sent again with EVAL
  may_have_run,  // the script may have run, in whole or in part
};

struct ErrorReply {
  Errc code;
  Proof proof;
};

// The part of an error reply that may be shown. Servers repeat the arguments of an unknown command, which may include
// passwords and tokens.
std::string_view quotable(std::string_view error_text) noexcept;

// Returns the code for an error reply, and whether its command may have run. Only the first word is considered, since
// the rest differs between servers and versions. The exceptions are "ERR unknown command", "ERR max number of
// clients" and "ERR Could not find scripting engine", which prove that nothing was executed.
REDLEASE_EXPORT ErrorReply classify(std::string_view error_text) noexcept;

// Describes a script that has ended because the server refused one of the commands that it called.
struct ScriptRefusal {
  std::string_view reason;  // the error of the refused command, without the script's name and line
  std::size_t line{0};      // the line in the script, counted from 1, or 0 if the server does not say
};

// Returns the details if the reply says that a command inside a script was refused, and otherwise nothing. An error of
// Lua itself does not count, because it proves nothing about what the script has done.
std::optional<ScriptRefusal> script_refusal_in(const Reply&) noexcept;

// Returns whether a script's command has got this error because the user may not run it.
bool refused_by_acl(std::string_view error_text) noexcept;

// Returns the error code for a ScriptRefusal::reason. classify() goes by an error's first word, such as NOPERM, which
// is unreliable inside a script: older servers put the script's name and line before that word, and ACL errors and
// unknown commands have no first word of their own.
Errc classify_refusal(std::string_view error_text) noexcept;

// Returns whether this error can be the reply to a script. An "unknown command" error that names something other than
// EVAL or EVALSHA belongs to another command. Such errors come when other code writes stray text to the socket.
bool may_answer_script(std::string_view error_text) noexcept;

// Whether the server turns the connection away because it has reached maxclients.
bool is_server_full(std::string_view error_text) noexcept;

// Whether the server refused a command because it is a replica. The command may also have been called by a script.
bool is_from_replica(std::string_view error_text) noexcept;

// Whether the server is loading its data, is out of memory, or is waiting for its cluster to fail over. It then refuses
// all its clients at once, and is most likely still the right server for them.
bool is_recovering(std::string_view error_text) noexcept;

// Whether the server refused a command because the connection is not logged in.
bool is_logged_out(std::string_view error_text) noexcept;

// A sentence that says how to fix the error; empty if there is none.
std::string_view advice(Errc, std::string_view error_text) noexcept;

// Returns the error with the sentence from advice() appended to its detail.
Error advised(Error, std::string_view error_text);

}  // namespace redlease::inline v0::detail
