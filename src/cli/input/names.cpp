#include "cli/input/names.hpp"

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <string>
#include <string_view>

#include "cli/base/exit_code.hpp"
#include "cli/base/text.hpp"
#include "cli/input/server_url.hpp"

namespace redlease::cli {

void check_names(const CLI::App& app, const Context& context) {
  const CLI::App& command = *app.get_subcommands().front();
  const std::string& verb = command.get_name();
  if (verb == "help") return;
  const auto check = [&](std::string_view what, const std::string& name) {
    const auto stray = stray_characters_in(name);
    if (!stray) return;
    const std::string text = fmt::format("{} '{}' {}", what, printable(without_secret(name)), *stray);
    if (verb != "show" && verb != "release" && verb != "break")
      throw Failure(Exit::usage, "usage", text + "; nothing was done. It would name another lease than it seems to");
    context.printer().remark(text + "; it is used as it is");
  };
  check(is_on_command_line(app, "--prefix") ? "--prefix" : "REDLEASE_PREFIX", context.prefix());
  for (const CLI::Option* option : command.get_options()) {
    const std::string type = option->get_type_name();
    if (type != "KEY" && type != "PATTERN") continue;
    for (const std::string& name : option->results()) check(type == "KEY" ? "the name" : "the pattern", name);
  }
}

}  // namespace redlease::cli
