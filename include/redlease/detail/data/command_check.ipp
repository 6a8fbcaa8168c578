#include "redlease/detail/data/command_check.hpp"

#include <fmt/format.h>

#include <cstddef>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/data/command_arity.hpp"
#include "redlease/detail/data/command_keys.hpp"

namespace redlease::inline v0::detail {
namespace {

// Lua's unpack() puts a command's words on a stack of 8,000 places, of which it needs a few itself.
constexpr std::size_t max_command_words = 7'990;

std::string mistake_in_size(std::span<const std::string> command, const Arity* arity) {
  if (command.size() > max_command_words) {
    return fmt::format(
        "the command {} has {} words, and a script can pass on at most {}. Split it into several commands of the same "
        "call",
        in_quotes(command.front()), command.size(), max_command_words);
  }
  const std::size_t needed = arity != nullptr ? arity->min_words() : 1;
  if (command.size() >= needed && !lacks_pair(command)) return {};
  const std::string mistake = command.size() < needed
                                  ? fmt::format("needs at least {} words, and has {}", needed, command.size())
                                  : "lacks a value, or has no pair at all";
  return fmt::format("the command {} {}. If it was built from an empty container, leave it out",
                     in_quotes(command.front()), mistake);
}

}  // namespace

CheckedCommand check_command(std::span<const std::string> command, bool, std::vector<std::string_view>& keys) {
  if (command.empty() || command.front().empty())
    return {R"(a command is empty. Write each as its name and its arguments, as in {{"SET", "key", "value"}})"};
  const Keyword name = full_name_of(command);
  // The script would store its record in the other database, where no repeat finds it.
  if (name.is("SELECT")) {
    return {
        "SELECT cannot be guarded, since the data must be in the lease's database. Take the lease in the data's "
        "database, as with the URL redis://host/1"};
  }
  const Arity* const arity = arity_of(name);
  CheckedCommand checked{mistake_in_size(command, arity)};
  if (!checked.mistake.empty()) return checked;
  keys.append_range(keys_in(command));
  if (arity != nullptr) {
    const bool reads = name.is_one_of({"GET", "HGET", "HGETALL", "LLEN", "LRANGE", "MGET", "STRLEN", "EXISTS"});
    checked.effect = reads ? CheckedCommand::Effect::reads : CheckedCommand::Effect::writes;
  }
  if (arity == nullptr || !arity->allows(command.size()))
    checked.question = fmt::format("{} {}", arity != nullptr ? arity->lenient() : -1, name.text());
  return checked;
}

}  // namespace redlease::inline v0::detail
