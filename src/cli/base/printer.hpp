#pragma once
// The output that depends on --json and --quiet. Any thread may call these functions.
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace redlease::cli {

using Json = nlohmann::ordered_json;

/// The `indent` with which print_json() prints a single line.
constexpr int one_line = -1;

/// Prints one JSON document and a line end on stdout. Replaces bytes that are not UTF-8.
void print_json(const Json&, int indent = 2);

/// Prints remarks and errors in the way that the user has asked for.
struct Printer {
  /// With --json, prints the error of a failed command.
  void json_error(const std::string& code, const std::string& message) const;
  /// Prints a line on stderr, unless --quiet is given. Adds the line end.
  void remark(std::string_view) const;

  bool json{false}, quiet{false};
};

}  // namespace redlease::cli
