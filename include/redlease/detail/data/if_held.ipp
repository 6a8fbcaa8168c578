// if_held(), which gives the application a copy of a GuardedScript to send with a client of its own.
#include "redlease/if_held.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/backend/redis/lua_text.hpp"
#include "redlease/detail/data/fake_store.hpp"
#include "redlease/detail/data/guarded_script.hpp"

namespace redlease::inline v0 {
namespace detail {

class GuardedCommandBuilder {
 public:
  static GuardedCommand build(const Result<HeldLeases>& held, CommandList commands) {
    if (!held.has_value()) throw LeaseLost(held.error());
    const HeldLeases& leases = held.value();
    GuardedScript script(name_of(Use::if_held), Use::if_held, leases, commands);
    if (leases.core().backend().is_in_process()) ensure_held_in_process(leases);
    script.set_deadline(leases.write_deadline());

    std::vector<std::string> words{"EVAL", std::string(lua::if_held_script), std::to_string(script.keys().size())};
    words.insert(words.end(), script.keys().begin(), script.keys().end());
    words.insert(words.end(), script.arguments().begin(), script.arguments().end());
    return {std::move(words), script.keys().size(), script.arguments_before_commands()};
  }

 private:
  // No server knows the leases of `memory:`, so the script cannot check them.
  static void ensure_held_in_process(const HeldLeases& leases) {
    if (const std::optional<GuardedReply> reply = find_loss_in_process(leases))
      throw LeaseLost(leases.error_for(leases.loss_in(*reply)));
  }
};

}  // namespace detail
using namespace detail;

// The arguments end with the commands, each as a text that begins with its number of words, followed by those words.
std::vector<std::vector<std::string>> GuardedCommand::commands() const {
  std::vector<std::vector<std::string>> all;
  std::span<const std::string> rest = arguments().subspan(first_command_);
  while (!rest.empty()) {
    const std::span<const std::string> words = rest.subspan(1, std::stoul(rest.front()));
    all.emplace_back(words.begin(), words.end());
    rest = rest.subspan(1 + words.size());
  }
  return all;
}

GuardedCommand if_held(const Guard& guard, const std::vector<std::vector<std::string>>& commands) {
  return GuardedCommandBuilder::build(HeldLeases::of(guard), commands);
}

GuardedCommand if_held(const Lease& lease, const std::vector<std::vector<std::string>>& commands) {
  return GuardedCommandBuilder::build(HeldLeases::of(lease), commands);
}

}  // namespace redlease::inline v0
