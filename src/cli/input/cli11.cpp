#include "cli/input/cli11.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "cli/input/settings.hpp"

namespace redlease::cli {
namespace {

// A null byte at its end makes a word meaningless to CLI11. No word of a command line can have one of its own.
std::string masked(const std::string& word) {
  const bool may_be_special = !word.empty() && std::string_view("]}%+").contains(word.back());
  return may_be_special ? word + '\0' : word;
}

std::string unmasked(std::string word) {
  if (word.ends_with('\0')) word.pop_back();
  return word;
}

void restore_values(CLI::App& app) {
  for (const CLI::Option* own : own_options(app)) {
    if (own->get_items_expected_max() == 0) continue;
    app.get_option(own->get_name())->transform([&app, own](std::string value) {
      // CLI11 reads a variable itself, so its value cannot be masked, and must be read again.
      const bool is_from_variable = !own->get_envname().empty() && !is_on_command_line(app, own->get_name());
      if (is_from_variable) return std::string(from_environment(own->get_envname().c_str()));
      return unmasked(std::move(value));
    });
  }
}

}  // namespace

void parse_verbatim(CLI::App& app, const std::vector<std::string>& words) {
  restore_values(app);
  for (CLI::App* command : app.get_subcommands({})) restore_values(*command);
  std::vector<std::string> reversed(words.size());  // CLI11 expects the last word first
  std::ranges::transform(words, reversed.rbegin(), masked);
  app.parse(std::move(reversed));
}

std::vector<std::string> unused_words(const CLI::App& app) {
  std::vector<std::string> words = app.remaining(/*recurse=*/true);
  std::ranges::transform(words, words.begin(), unmasked);
  return words;
}

std::vector<const CLI::Option*> own_options(const CLI::App& command) {
  const CLI::App* const tool = command.get_parent();
  return command.get_options(
      [tool](const CLI::Option* option) { return !tool || !std::ranges::contains(tool->get_options(), option); });
}

}  // namespace redlease::cli
