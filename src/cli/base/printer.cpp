#include "cli/base/printer.hpp"

#include <nlohmann/json.hpp>

#include "cli/base/output.hpp"

namespace redlease::cli {

void print_json(const Json& document, int indent) {
  print(printable_json(document.dump(indent, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace)) + "\n");
}

void Printer::json_error(const std::string& code, const std::string& message) const {
  // The error takes a single line, because readers of `watch --json` expect one document per line.
  if (json) print_json({{"error", {{"code", code}, {"message", message}}}}, one_line);
}

void Printer::remark(std::string_view text) const {
  if (!quiet) print_error(text);
}

}  // namespace redlease::cli
