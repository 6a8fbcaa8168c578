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
  const bool reaches_any_name = verb == "show" || verb == "release" || verb == "break";
  const auto described = [](std::string_view what, const std::string& name, std::string_view stray) {
    return fmt::format("{} '{}' {}", what, printable(without_secret(name)), stray);
  };
  const auto refusal = [](const std::string& text, std::string_view advice = "") {
    return Failure(Exit::usage, "usage",
                   fmt::format("{}; nothing was done. It would name another lease than it seems to{}", text, advice));
  };
  if (const auto stray = stray_characters_in_prefix(context.prefix())) {
    throw refusal(
        described(is_on_command_line(app, "--prefix") ? "--prefix" : "REDLEASE_PREFIX", context.prefix(), *stray),
        reaches_any_name ? ". To reach such a lease, make the prefix part of its name" : "");
  }
  const auto check = [&](std::string_view what, const std::string& name) {
    const auto stray = stray_characters_in(name);
    if (!stray) return;
    const std::string text = described(what, name, *stray);
    if (!reaches_any_name) throw refusal(text);
    context.printer().remark(text + "; it is used as it is");
  };
  for (const CLI::Option* option : command.get_options()) {
    const std::string type = option->get_type_name();
    if (type != "KEY" && type != "PATTERN") continue;
    for (const std::string& name : option->results()) check(type == "KEY" ? "the name" : "the pattern", name);
  }
}

}  // namespace redlease::cli
