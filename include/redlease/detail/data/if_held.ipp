// if_held(): checks an application's commands, and lays them out as src/lua/if_held.lua expects them.
#include "redlease/if_held.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/redis/lua_text.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/detail/base/loss.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/data/command_arity.hpp"
#include "redlease/detail/data/command_keys.hpp"
#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0 {
namespace detail {

class GuardedCommandBuilder {
 public:
  // There must be at least one lease, and all must belong to one Client.
  explicit GuardedCommandBuilder(std::vector<const LeaseState*> leases)
      : leases_(std::move(leases)), backend_(leases_.front()->core().backend()) {
    if (const std::string_view why = backend_.why_if_held_unsupported(); !why.empty()) refuse(why);
    for (const LeaseState* const lease : leases_) check_kind(*lease);
  }

  GuardedCommand build(const std::vector<std::vector<std::string>>& commands) && {
    add_leases();
    const std::size_t first_command = header_size + arguments_.size();
    for (const std::vector<std::string>& command : commands) add_command(command);
    add_window();
    std::vector<std::string> words{"EVAL", std::string(lua::if_held_script), std::to_string(keys_.size())};
    std::ranges::move(keys_, std::back_inserter(words));
    std::ranges::move(header(), std::back_inserter(words));
    std::ranges::move(arguments_, std::back_inserter(words));
    return {std::move(words), keys_.size(), first_command};
  }

 private:
  // Lua's unpack() puts a command's words on a stack of 8,000 places, of which it needs a few itself.
  static constexpr std::size_t max_words = 7'990;
  static constexpr std::size_t header_size = 4;

  // Returns the script's first arguments. This comes last, so that a command that is refused here leaves no gap in the
  // numbers. A guard with several names uses the numbers and the replay window of the first.
  std::array<std::string, header_size> header() const {
    const LeaseState& first = *leases_.front();
    const CommandNumbers::Id id = first.command_numbers.next();
    // Renewals extend the window together with the helper key `meta`, so it gets the same time beyond the lease.
    const Millis retention = 2 * first.core().fence_retention;
    return {std::string(id.writer), std::to_string(id.sequence), std::to_string(id.built.count()),
            std::to_string(retention.count())};
  }

  // The window lies beside the script's first key. With `memory:`, that is one of the commands' keys.
  void add_window() {
    const std::string beside = keys_.empty() ? leases_.front()->context.full_key() : keys_.front();
    add_key(helper_name(beside, writes_suffix));
    add_key(helper_name(beside, absent_suffix));
  }

  void check_kind(const LeaseState& lease) const {
    if (share_of(lease.token.str()).kind != Share::Kind::exclusive) {
      refuse(
          "readers and the holders of a semaphore share their name, so their leases cannot keep others from writing. "
          "Acquire an exclusive lease");
    }
  }

  void add_leases() {
    if (backend_.is_in_process()) {
      // No server knows the leases of `memory:`. So they are checked here, and the script is given none to check.
      for (const LeaseState* const lease : leases_) ensure_held_in_process(*lease);
      arguments_.emplace_back("0");
      return;
    }
    arguments_.push_back(std::to_string(leases_.size()));
    for (const LeaseState* const lease : leases_) add_lease(*lease);
  }

  void ensure_held_in_process(const LeaseState& lease) const {
    const std::optional<LossCause> cause = backend_.loss_in_process(lease.context.full_key(), lease.token.str());
    if (!cause) return;
    const std::string reason = loss_reason(*cause, lease.context.ttl, /*last_failure=*/"", lease.auto_renewed);
    throw LeaseLost(no_longer_held(lease.context.key.str(), backend_.server(), reason));
  }

  void add_lease(const LeaseState& lease) {
    add_key(lease.context.full_key());
    add_key(helper_name(lease.context.full_key(), meta_suffix));
    arguments_.push_back(lease.token.str());
    // A lease with `fenced = false` has a fence too if a script has granted it, as after a wait or a retry.
    arguments_.push_back(lease.fence == FencingToken{0} ? "none" : std::to_string(to_integer(lease.fence)));
  }

  void check_size(const std::vector<std::string>& command, const Arity* arity) const {
    if (command.size() > max_words) {
      refuse(
          fmt::format("the command {} has {} words, and a script can pass on at most {}. Split it into several "
                      "commands of the same if_held",
                      in_quotes(command.front()), command.size(), max_words));
    }
    const std::size_t needed = arity != nullptr ? arity->min_words() : 1;
    if (command.size() >= needed && !lacks_pair(command)) return;
    const std::string mistake = command.size() < needed
                                    ? fmt::format("needs at least {} words, and has {}", needed, command.size())
                                    : "lacks a value, or has no pair at all";
    refuse(fmt::format("the command {} {}. If it was built from an empty container, leave it out",
                       in_quotes(command.front()), mistake));
  }

  void add_command(const std::vector<std::string>& command) {
    if (command.empty() || command.front().empty())
      refuse(R"(a command is empty. Write each as its name and its arguments, as in {{"SET", "key", "value"}})");
    const Keyword name = full_name_of(command);
    // The script would record a later command's failure in the other database, where no repeat finds it.
    if (name.is("SELECT")) {
      refuse(
          "SELECT cannot be guarded, since the data must be in the lease's database. Take the lease in the data's "
          "database, as with the URL redis://host/1, and select that on your own connection");
    }
    const Arity* const arity = arity_of(name);
    check_size(command, arity);
    for (const std::string_view key : keys_in(command)) {
      if (belongs_to_lease(key)) {
        refuse(
            fmt::format("the command {} uses the key {}, which belongs to the lease. Give the lease another name than "
                        "the data, such as \"lock:stock:42\" for \"stock:42\"",
                        in_quotes(command.front()), in_quotes(key)));
      }
      add_key(key);
    }
    // If the number of words may be wrong, the script asks the server before it runs any command.
    const bool is_right = arity != nullptr && arity->allows(command.size());
    arguments_.push_back(
        is_right ? std::to_string(command.size())
                 : fmt::format("{} {} {}", command.size(), arity != nullptr ? arity->lenient() : -1, name.text()));
    arguments_.insert(arguments_.end(), command.begin(), command.end());
  }

  // The names of a guard are sorted.
  bool belongs_to_lease(std::string_view key) const {
    const auto key_of = [](const LeaseState* lease) -> std::string_view { return lease->context.full_key(); };
    return is_helper_name(key) || std::ranges::binary_search(leases_, key, {}, key_of);
  }

  void add_key(std::string_view key) {
    keys_.emplace_back(key);
    if (!backend_.has_slots() || slot_of(key) == slot_of(keys_.front())) return;
    refuse(
        fmt::format("the keys {} and {} are in different slots of the cluster, and a script can use only one. Give the "
                    "leases and the data the same hash tag, as in \"lock:{{account:42}}\" and \"log:{{account:42}}\"",
                    in_quotes(keys_.front()), in_quotes(key)));
  }

  [[noreturn]] void refuse(std::string_view why) const {
    throw std::invalid_argument(fmt::format("redlease: if_held for lease {} at {}: {}",
                                            in_quotes(leases_.front()->context.key.str()), backend_.server(), why));
  }

  const std::vector<const LeaseState*> leases_;
  const Backend& backend_;
  std::vector<std::string> keys_;
  std::vector<std::string> arguments_;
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
  guard.ensure_held();
  std::vector<const LeaseState*> leases;
  for (const GuardState* name = GuardState::of(guard); name != nullptr; name = name->next.get())
    leases.push_back(&name->lease);
  return GuardedCommandBuilder(std::move(leases)).build(commands);
}

GuardedCommand if_held(const Lease& lease, const std::vector<std::vector<std::string>>& commands) {
  const LeaseState* const state = LeaseState::of(lease);
  if (state == nullptr) throw LeaseLost({Errc::lost, "this Lease was moved from"});
  if (!state->held()) throw LeaseLost(state->not_held_error());
  std::vector<const LeaseState*> leases{state};
  return GuardedCommandBuilder(std::move(leases)).build(commands);
}

}  // namespace redlease::inline v0
