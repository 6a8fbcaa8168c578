#pragma once
// The options that all commands share, as the command line and the environment give them.
#include <optional>
#include <string>

#include "cli/base/printer.hpp"
#include "redlease/options.hpp"

namespace CLI {
class App;
}

namespace redlease::cli {

struct Settings {
  std::string url{"redis://127.0.0.1:6379"};  ///< may contain passwords, so never print it
  std::string password_file;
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

}  // namespace redlease::cli
