#pragma once
// Helpers with which the commands declare CLI11 options that take a duration. They run on the main thread.
#include <CLI/CLI.hpp>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/options.hpp"

namespace redlease::cli {

/// Adds an option that parses its value with parse_duration() and stores it in `into`. If `word` is not empty, the user
/// may give that word instead, and `into` is then set to redlease::forever.
CLI::Option* add_duration(CLI::App&, const std::string& names, Millis& into, const std::string& help,
                          std::string_view word = {});

CLI::Option* add_duration(CLI::App&, const std::string& names, std::chrono::duration<double, std::milli>& into,
                          const std::string& help, std::string_view word = {});

CLI::Option* add_duration(CLI::App&, const std::string& names, std::optional<Millis>& into, const std::string& help);

}  // namespace redlease::cli
