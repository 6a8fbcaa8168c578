#include "cli/commands/command_line.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/help.hpp"
#include "cli/doctor/doctor.hpp"
#include "cli/input/cli11.hpp"
#include "cli/input/names.hpp"
#include "cli/input/server_url.hpp"
#include "cli/input/usage_error.hpp"
#include "redlease/version.hpp"

namespace redlease::cli {
namespace {

// The words of the command line, divided between the tool and the user's command that `run` is to start.
struct GivenWords {
  std::vector<std::string> ours;     // the words for CLI11 to parse
  std::vector<std::string> command;  // the user's command and its arguments
  bool has_separator{false};         // whether the tool's options were ended by "--"
  int positionals{0};                // the number of words that are neither an option nor an option's value
  std::string missing_value{};       // the error for an option whose value is missing, or empty
};

// Returns the options with this name, of the tool itself and of all its commands.
std::vector<const CLI::Option*> options_called(const CLI::App& app, const std::string& name) {
  std::vector<const CLI::Option*> found{app.get_option_no_throw(name)};
  for (const CLI::App* command : app.get_subcommands({})) found.push_back(command->get_option_no_throw(name));
  std::erase(found, nullptr);
  return found;
}

bool takes_value(const CLI::App& app, const std::string& name) {
  const auto has_value = [](const CLI::Option* option) { return option->get_items_expected_max() > 0; };
  return std::ranges::any_of(options_called(app, name), has_value);
}

// Returns whether the word is one of the tool's options, such as "--ttl=1m", or several short ones, such as "-qy".
bool is_our_option(const CLI::App& app, const std::string& word) {
  if (word.size() < 2 || !word.starts_with('-')) return false;
  if (word.starts_with("--")) return !options_called(app, word.substr(0, word.find('='))).empty();
  const auto is_short_option = [&](char letter) { return !options_called(app, {'-', letter}).empty(); };
  return std::all_of(word.begin() + 1, word.end(), is_short_option);
}

// Separates the tool's own words from the user's command that `run` is to start. CLI11 must not see that command,
// because it would mistake the command's options for the tool's.
//
// An option with an empty value, such as "--prefix=", is rewritten as two words, of which the second is empty.
// Otherwise CLI11 would take the next word as the value.
GivenWords separated(const CLI::App& app, const std::vector<std::string>& given) {
  const auto mark = std::ranges::find(given, "--");
  GivenWords words{.ours = {}, .command = {}, .has_separator = mark != given.end()};
  bool runs = false, is_value = false;
  auto word = given.begin();
  for (; word != mark; ++word) {
    // If $NOTE is empty, `--label $NOTE --once-per=1d` must not take the second option for the label.
    if (is_value && is_our_option(app, *word)) {
      words.missing_value = option_as_value(words.ours.back(), *word);
      words.ours.emplace_back("missing");  // The rest is still parsed, so that --json applies to the error.
      is_value = false;
    }
    const bool is_option = !is_value && word->size() > 1 && word->starts_with('-');
    if (!is_option && !is_value) {
      ++words.positionals;
      if (words.positionals == 1) runs = *word == "run";
    }
    // A third positional word, after "run" and the key, is a stray one, or the user's command without its "--".
    if (runs && words.positionals == 3) {
      words.has_separator = false;
      break;
    }
    const std::string name = word->substr(0, word->find('='));
    const bool has_value = is_option && takes_value(app, name);
    is_value = has_value && name == *word;
    if (has_value && *word == name + "=") {
      words.ours.insert(words.ours.end(), {name, ""});
    } else {
      words.ours.push_back(*word);
    }
  }
  if (runs) {
    words.command.assign(words.has_separator ? word + 1 : word, given.end());
  } else {
    if (is_value && mark != given.end()) words.missing_value = option_as_value(words.ours.back(), *mark);
    words.ours.insert(words.ours.end(), mark, given.end());
  }
  return words;
}

void reject_missing_value(const GivenWords& words) {
  if (!words.missing_value.empty()) throw Failure(Exit::usage, "usage", words.missing_value);
}

// CLI11 answers -h, --help and --version whatever else is on the command line, and the tool then exits with 0. If the
// line was meant to run a job or to check one, cron or a monitor would take that for a success. This throws a usage
// error for such lines.
void reject_accidental_help(const CLI::App& app, const GivenWords& words, const CLI::Success& request) {
  const bool is_help = request.get_name() == "CallForHelp";
  const bool is_short_help = is_help && std::ranges::count(words.ours, "--help") == 0;
  // In redis-cli, -h names the host. So it asks for help only in "redlease -h" and "redlease COMMAND -h".
  const bool stands_alone = words.ours.back() == "-h" && words.positionals <= 1 && !words.has_separator;
  if (is_short_help && !stands_alone) throw Failure(Exit::usage, "usage", help_used_as_host(app));
  if (app.remaining_size(/*recurse=*/true) > 0) throw Failure(Exit::usage, "usage", usage_error(app, request));
  if (!words.command.empty()) throw Failure(Exit::usage, "usage", command_not_run(is_help ? "--help" : "--version"));
}

}  // namespace

void read_command_line(CLI::App& app, Context& context, int argc, char** argv) {
  app.set_version_flag("--version", fmt::format("redlease {}.{}.{}", REDLEASE_VERSION_MAJOR, REDLEASE_VERSION_MINOR,
                                                REDLEASE_VERSION_PATCH));
  app.require_subcommand(1);
  app.fallthrough();
  app.get_help_ptr()->description("Print help");
  app.formatter_fn([](const CLI::App* command, const std::string&, CLI::AppFormatMode) { return help_text(*command); });
  add_run(app, context);
  add_acquire(app, context);
  add_renew(app, context);
  add_release(app, context);
  add_show(app, context);
  add_ls(app, context);
  add_wait(app, context);
  add_break(app, context);
  add_reset(app, context);
  add_watch(app, context);
  add_trace(app, context);
  add_doctor(app, context);
  add_bench(app, context);
  add_help(app, context);
  if (argc <= 1) {
    // Without arguments, print the help, but exit as for a usage error. Otherwise a script that calls `redlease $ARGS`
    // with an empty variable would seem to succeed.
    context.action = [&app] {
      print(help_text(app));
      return number(Exit::usage);
    };
    return;
  }
  const GivenWords words = separated(app, {argv + 1, argv + argc});
  std::for_each(argv + 1, argv + argc, overwrite_passwords);
  context.command = words.command;
  try {
    parse_verbatim(app, words.ours);
  } catch (const CLI::Success& wanted) {
    // CLI11 reports --help and --version by throwing this exception.
    reject_missing_value(words);
    reject_accidental_help(app, words, wanted);
    std::ostringstream text;
    app.exit(wanted, text, text);
    context.action = [text = text.str()] {
      print(text);
      return number(Exit::ok);
    };
    return;
  } catch (const CLI::ParseError& error) {
    const bool has_unknown_word = app.remaining_size(/*recurse=*/true) > 0;
    if (!has_unknown_word) reject_missing_value(words);
    throw Failure(Exit::usage, "usage", usage_error(app, error));
  }
  reject_missing_value(words);
  reject_misplaced_url(app);
  check_names(app, context);
  context.complete(app);
  if (!words.has_separator && !context.command.empty()) {
    throw Failure(Exit::usage, "usage", unmarked_command(app, context));
  }
}

}  // namespace redlease::cli
