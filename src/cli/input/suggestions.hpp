#pragma once
// Builds the command lines that the tool suggests in its messages. Such a line must reach the same server and keys when
// it is pasted into another shell. It contains no password, since others may read it. Any thread may call these.
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/input/context.hpp"

namespace redlease::cli {

/// Whether the server is known to accept the URL's login. Until then, its user may be a misplaced password.
enum class Login : std::uint8_t { confirmed, unconfirmed };

/// Returns a shell command to suggest to the user, which runs this tool with the arguments `words` and the current
/// connection options. The command contains no password, and prompts for one unless the environment or a file
/// provides it. A `key` is put last, after "--" if it looks like an option. Throws Failure if the URL is invalid.
std::string command_line(const Context&, const std::vector<std::string>& words, const std::string& key = {},
                         Login = Login::confirmed);

/// Returns the command_line() that breaks a lease. Pass the holder's fence if it has one, because the lease may have
/// gone to a healthy successor by the time that somebody runs the command.
std::string break_line(const Context&, const std::string& key, std::optional<FencingToken>, Login = Login::confirmed);

/// Returns a redis-cli command that connects to the given server, to suggest to the user.
std::string server_shell(const Context&, const Endpoint&);

/// Turns a parsed command back into words for command_line(): its name, and then the arguments and options
/// that the user gave. Passwords are removed from URLs.
std::vector<std::string> given_words(const CLI::App& command);

}  // namespace redlease::cli
