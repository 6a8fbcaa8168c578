#pragma once
// The options that all commands share, as the command line and the environment give them.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/base/printer.hpp"
#include "redlease/options.hpp"

namespace CLI {
class App;
}

namespace redlease::cli {

struct Settings {
  std::string url;  ///< may contain passwords, so never print it
  std::string password_file;
  std::string password, sentinel_password;  ///< from REDLEASE_PASSWORD and REDLEASE_SENTINEL_PASSWORD
  std::string prefix;
  std::optional<Millis> op_timeout;
  TlsOptions tls;
  bool tls_any_name{false};  ///< the opposite of TlsOptions::verify_name
  Millis quarantine{ClientOptions{}.quarantine};
  Millis fence_retention{ClientOptions{}.fence_retention};
  unsigned acks{0};
  Printer printer;
};

/// Registers the options with CLI11, which stores their values in `settings` while it parses.
void add_settings(CLI::App&, Settings& settings);

/// Whether the parsed command line has this option itself, so that its value does not come from the environment.
bool is_on_command_line(const CLI::App&, const std::string& option);

/// Returns the error if an option for a TLS file, or its variable, seems to have the file's content, which no message
/// may show. A shell splits an unquoted text, so that the option gets only its first word. `stray_words` are the words
/// for which the tool has no use.
std::optional<std::string> text_in_place_of_tls_file(const CLI::App&, const std::vector<std::string>& stray_words = {});

/// Returns the value of an environment variable, or an empty text if it is not set. The two cases are treated alike,
/// because a service's configuration may set a variable to nothing when it has no value for it.
std::string_view from_environment(const char* name);

}  // namespace redlease::cli
