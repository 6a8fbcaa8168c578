#pragma once
// The helper with which the commands declare CLI11 options that take a number. It runs on the main thread.
#include <CLI/CLI.hpp>
#include <charconv>
#include <string>
#include <system_error>

namespace redlease::cli {

/// Adds an option that takes a decimal number without a sign, and passes it to `store`.
///
/// CLI11's own conversion would read 010 as 8, and an empty value as 0. A validator is no remedy, since newer versions
/// of CLI11 silently ignore an environment variable that fails one.
template <class Number, class Store>
CLI::Option* add_number(CLI::App& app, const std::string& name, Store store, const std::string& help) {
  const auto read = [name, store](const CLI::results_t& given) {
    const std::string& text = given.front();
    if (text.empty()) throw CLI::ValidationError(name, "a number is missing");
    if (text.find_first_not_of("0123456789") != text.npos)
      throw CLI::ValidationError(name, "'" + text + "' is not a whole number");
    Number number{};
    const bool fits = std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc{};
    if (fits) store(number);
    return fits;
  };
  return app.add_option(name, read, help)->type_name("N");
}

}  // namespace redlease::cli
