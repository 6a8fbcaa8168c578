// The command `help`, and the formatting of the texts that --help prints.
#include "cli/commands/help.hpp"

#include <fmt/format.h>

#include <memory>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/text.hpp"
#include "cli/commands/commands.hpp"
#include "cli/input/cli11.hpp"
#include "cli/input/usage_error.hpp"

namespace redlease::cli {
namespace {

constexpr std::size_t help_width = 79, description_column = 31;

// CLI11 appends a description of the option's checks to its type name, after a colon.
std::string value_name(const CLI::Option& option) {
  const std::string name = option.get_type_name();
  return name.substr(0, name.find(':'));
}

// Returns an option as the help text spells it, such as "KEY", "--ttl DURATION" or "-q, --quiet".
std::string option_syntax(const CLI::Option& option) {
  if (option.get_positional()) return value_name(option);
  std::string syntax = option.get_name();
  if (!option.get_snames().empty()) syntax = fmt::format("-{}, {}", option.get_snames().front(), syntax);
  if (option.get_items_expected_max() > 0) syntax += " " + value_name(option);
  return syntax;
}

std::string option_entry(const CLI::Option& option) {
  std::string description = option.get_description();
  if (!option.get_envname().empty()) description += fmt::format(" [{}]", option.get_envname());
  return fmt::format("  {:<{}} {}\n", option_syntax(option), description_column - 3,
                     wrapped(description, description_column, help_width));
}

std::string usage_line(const CLI::App& command) {
  std::string line = "Usage: redlease " + command.get_name();
  for (const CLI::Option* option : command.get_options()) {
    if (!option->get_positional()) continue;
    const std::string name = value_name(*option) + (option->get_items_expected_max() > 1 ? "..." : "");
    line += option->get_required() ? " " + name : " [" + name + "]";
  }
  return line + (command.get_name() == "run" ? " [OPTIONS] -- COMMAND [ARGUMENT...]\n" : " [OPTIONS]\n");
}

std::string command_help(const CLI::App& command) {
  std::string text = fmt::format("{}.\n\n{}", command.get_description(), usage_line(command));
  std::string group;
  for (const CLI::Option* option : own_options(command)) {
    if (option == command.get_help_ptr()) continue;
    const std::string heading = option->get_positional() ? "Arguments" : option->get_group();
    if (heading != group) text += fmt::format("\n{}:\n", heading);
    group = heading;
    text += option_entry(*option);
  }
  return fmt::format(
      "{}\nExample:\n  {}\n\n'redlease help options' lists the options of all commands, such as --url.\n", text,
      command.get_footer());
}

std::string common_options_help(const CLI::App& app) {
  std::string text = "Options of all commands, with their environment variables in brackets:\n";
  for (const CLI::Option* option : app.get_options()) {
    if (option != app.get_version_ptr()) text += option_entry(*option);
  }
  return text + "\nA DURATION needs a unit: 250ms, 10s, 5m, 1h30m, 2d.\n";
}

std::string overview(const CLI::App& app) {
  std::string text =
      app.get_description() + "\n\nUsage: redlease COMMAND [OPTIONS], or redlease --version\n\nCommands:\n";
  for (const CLI::App* command : app.get_subcommands({})) {
    if (command->get_name() != "help")
      text += fmt::format("  {:<9}{}\n", command->get_name(), command->get_description());
  }
  return text +
         "\nExample: redlease run backup --url redis://db1 --wait 1m -- ./backup.sh\n\n"
         "'redlease help COMMAND' describes a command.\n"
         "'redlease help options' lists the options of all commands, such as --url.\n";
}

std::string topic_help(const CLI::App& app, const std::string& topic) {
  if (topic.empty()) return overview(app);
  if (topic == "options") return common_options_help(app);
  for (const CLI::App* command : app.get_subcommands({})) {
    if (command->get_name() == topic) return command_help(*command);
  }
  throw Failure(Exit::usage, "usage", unknown_command(app, topic));
}

}  // namespace

std::string help_text(const CLI::App& app) { return app.get_parent() == nullptr ? overview(app) : command_help(app); }

void add_help(CLI::App& app, Context& context) {
  auto topic = std::make_shared<std::string>();
  CLI::App* command = app.add_subcommand("help", "Describe a command");
  command->footer("redlease help run");
  command->add_option("topic", *topic, "A command, or 'options'")->type_name("TOPIC");
  command->callback([&app, &context, topic] {
    context.action = [&app, topic] {
      print(topic_help(app, *topic));
      return number(Exit::ok);
    };
  });
}

}  // namespace redlease::cli
