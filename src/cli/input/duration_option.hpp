#pragma once
#include <CLI/CLI.hpp>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/options.hpp"

namespace redlease::cli {

/// An option that takes a duration (see parse_duration). `word`, if any, is another thing it may say: "forever".
CLI::Option* add_duration(CLI::App&, const std::string& names, Millis& into, const std::string& help,
                          std::string_view word = {});

CLI::Option* add_duration(CLI::App&, const std::string& names, std::chrono::nanoseconds& into, const std::string& help,
                          std::string_view word = {});

CLI::Option* add_duration(CLI::App&, const std::string& names, std::optional<Millis>& into, const std::string& help);

/// A check() for options that take a number: CLI11 would read an empty text as 0.
std::string whole_number(const std::string& text);

}  // namespace redlease::cli
