#pragma once
// Checks one of an application's Redis commands before it is put into a script. Any thread may use it.
//
// MULTI refuses a whole transaction if one command is malformed, but a script finds out only when it reaches that
// command, and has run the ones before it. So as much as possible is found out here, from a table.
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace redlease::inline v0::detail {

struct CheckedCommand {
  enum class Effect : std::uint8_t {
    reads,    // it changes nothing, and sends no message
    writes,   // it may change data, or send a message
    unknown,  // the table does not have it
  };

  // Why the command must not be sent, and what to do about that. It is empty if the command is fine.
  std::string mistake{};
  Effect effect{Effect::unknown};
  // If only the server can tell whether it accepts the command with this many words, this is "ARITY FULL_NAME". The
  // script then asks the server about FULL_NAME, and goes by ARITY if the user may not ask. Otherwise it is empty.
  std::string question{};
};

// Checks the command, and appends its keys to `keys`. They are views of the command's words.
CheckedCommand check_command(std::span<const std::string> command, bool in_cluster,
                             std::vector<std::string_view>& keys);

}  // namespace redlease::inline v0::detail
