// check_command(): turns what the table and the parser say of a command into advice, or into a question for the server.
#include "redlease/detail/data/command_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/data/command_parser.hpp"
#include "redlease/detail/data/command_table.hpp"

namespace redlease::inline v0::detail {
namespace {

// Lua's unpack() puts a command's words on a stack of 8,000 places, of which it needs a few itself.
constexpr std::size_t max_command_words = 7'990;

constexpr std::string_view empty_container_advice = "If it was built from an empty container, leave it out";

// This function and the next two return the rest of a sentence that begins with the command's name.
std::string why_barred(std::string_view name) {
  // The script would store its record in the other database, where no repeat finds it.
  if (name == "SELECT") {
    return "cannot be guarded, since the data must be in the lease's database. Take the lease in the data's database, "
           "as with the URL redis://host/1";
  }
  std::string_view advice = "Send it with a Redis client of your own";
  if (name.starts_with("EVAL") || name.starts_with("FCALL")) {
    advice = "Pass the commands that it would run instead";
  } else if (name == "MULTI" || name == "EXEC" || name == "DISCARD" || name.ends_with("WATCH")) {
    advice = "The commands of one call run in one atomic step anyway, so leave it out";
  } else if (name.starts_with("WAIT")) {
    // Newer servers run it, but it returns at once, and so confirms nothing.
    advice = "Set the option `acks` to wait for replicas, or send it afterwards with a Redis client of your own";
  }
  return fmt::format("cannot be guarded, since it does not work in a script. {}", advice);
}

std::string why_flawed(CommandFlaw flaw) {
  switch (flaw) {
    case CommandFlaw::none: break;
    case CommandFlaw::lacks_value:
      return fmt::format("lacks a value, or has no pair at all. {}", empty_container_advice);
    case CommandFlaw::lacks_key:
      return fmt::format("has fewer keys than its count says, or none at all. {}", empty_container_advice);
    // Redis 7.0 fails it, and no flag in COMMAND INFO says so. Newer servers ignore the option.
    case CommandFlaw::blocks: return "has the option BLOCK, but a script cannot wait. Remove that option";
    case CommandFlaw::has_key_pattern:
      return "has GET, or BY with a pattern, but a script in a cluster must name all its keys. Remove that option, and "
             "read those keys with commands of their own";
    case CommandFlaw::reaches_other_keys:
      return "reaches another database or keys that it does not name, which a script in a cluster must not do. Use "
             "commands that name their keys, and stay in the lease's database";
  }
  return {};
}

// Returns an empty text if the command is fine, and has then appended its keys.
std::string why_refused(std::span<const std::string> command, const CommandFacts& facts, bool in_cluster,
                        std::vector<std::string_view>& keys) {
  if (facts.use == CommandUse::barred) return why_barred(facts.name);
  if (facts.use == CommandUse::blocks) {
    return "cannot be guarded, since a script cannot wait. Use the form that does not block, as LPOP is that of BLPOP";
  }
  if (command.size() > max_command_words) {
    return fmt::format(
        "has {} words, and a script can pass on at most {}. Split it into several commands of the same call",
        command.size(), max_command_words);
  }
  if (const std::size_t needed = min_words_of(facts.arity); command.size() < needed)
    return fmt::format("needs at least {} words, and has {}. {}", needed, command.size(), empty_container_advice);
  return why_flawed(CommandParser(command, in_cluster, keys).parse(facts.layout));
}

}  // namespace

CheckedCommand check_command(std::span<const std::string> command, bool in_cluster,
                             std::vector<std::string_view>& keys) {
  if (command.empty() || command.front().empty())
    return {R"(a command is empty. Write each as its name and its arguments, as in {{"SET", "key", "value"}})"};

  // Nearly all commands have one key, which follows their name. That is assumed of one that the table lacks.
  static constexpr CommandFacts assumed{"", CommandUse::writes, -1, CommandLayout::first};
  const CommandFacts* const found = facts_of(command);
  const CommandFacts& facts = found != nullptr ? *found : assumed;
  const bool has_unknown_subcommand = facts.use == CommandUse::parent && command.size() > 1;
  const bool is_known = found != nullptr && !has_unknown_subcommand;

  CheckedCommand checked;
  if (is_known) {
    // The only parent that works without a subcommand is COMMAND.
    const bool reads = facts.use == CommandUse::reads || facts.use == CommandUse::parent;
    checked.effect = reads ? CheckedCommand::Effect::reads : CheckedCommand::Effect::writes;
  }
  if (const std::string why = why_refused(command, facts, in_cluster, keys); !why.empty()) {
    checked.mistake = fmt::format("the command {} {}", in_quotes(command.front()), why);
  } else if (!is_known) {
    checked.question = has_unknown_subcommand ? fmt::format("-1 {}|{}", command[0], command[1]) : "-1 " + command[0];
    std::ranges::transform(checked.question, checked.question.begin(), ascii_upper);
  } else if (!facts.is_surely_accepted(command.size())) {
    checked.question = fmt::format("{} {}", facts.arity, facts.name);
  }
  return checked;
}

}  // namespace redlease::inline v0::detail
