// The command `break`, which takes a lease away from its holder and says who that was.
//
// The server reports only whether it has removed anybody, so we inspect the lease first. The lease may change hands
// between the two requests. Wherever we can, we therefore break by the fence that we have seen, which removes that
// holder or nobody. Otherwise we do not claim to know whom we have removed.
#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/commands/commands.hpp"
#include "cli/input/number_option.hpp"
#include "cli/input/suggestions.hpp"
#include "cli/leases/holders.hpp"
#include "cli/view/lease_json.hpp"

namespace redlease::cli {
namespace {

struct BreakArguments {
  std::string key;
  std::optional<FencingToken> fence;
  bool yes{};
  bool force{};
};

// Whom a break is aimed at.
struct Aim {
  std::optional<FencingToken> fence;        // if it is empty, the break hits whoever holds the lease
  std::optional<LeaseInfo::Holder> holder;  // the holder with that fence, if we have seen one
};

Aim aim_of(const Context& context, const BreakArguments& given, const LeaseInfo& seen) {
  Aim aim;
  aim.fence = given.fence;
  const bool can_use_fence = !context.on_quorum() && !given.force;
  if (!aim.fence && can_use_fence) aim.fence = sole_fence(seen);
  if (!aim.fence) return aim;
  const auto holder = std::ranges::find(seen.holders, *aim.fence, own_fence);
  if (holder != seen.holders.end()) aim.holder = *holder;
  return aim;
}

std::string grant_text(const LeaseInfo::Holder& holder) {
  // If a newer version of redlease has made the grant, that is all that is known about it.
  if (!holder.held_for) return holder.holder.empty() ? "a holder without a fence" : holder_name(holder);
  return fmt::format("{}, who got it {} ago", holder_name(holder), show(*holder.held_for));
}

// Says who has a lease that is held.
std::string holders_text(const LeaseInfo& info) {
  if (info.foreign) return "another program";
  if (info.holders.size() > 1) return holders_summary(info);
  return grant_text(first_holder(info));
}

std::string aim_text(const Aim& aim, const LeaseInfo& seen) {
  if (aim.holder) return grant_text(*aim.holder);
  if (aim.fence) return fmt::format("the holder with fence {}", to_integer(*aim.fence));
  if (!seen.held) return "any holder";
  return fmt::format("any holder (last seen: {})", holders_text(seen));
}

Failure not_confirmed(const Context& context, const std::string& key, const Aim& aim, const LeaseInfo& seen,
                      Login login) {
  const std::string check_holder = "Make sure that this holder has ended, and so has any command that it started. ";
  std::string next_step =
      "A break without a fence can also hit a healthy successor. Add --yes only after you have stopped all processes "
      "that use this lease, and their commands";
  if (has_lock_delay(seen)) {
    next_step = fmt::format("The name is closed for a few seconds, {}. Let that time pass", closed_because);
  } else if (aim.fence) {
    next_step = check_holder + "Only then run: " + break_line(context, key, aim.fence, login);
  } else if (seen.foreign) {
    next_step =
        "But the key may be data, which --force would delete. Add --yes and --force only for a lock whose users have "
        "all stopped";
  } else if (is_shared(seen)) {
    next_step = "Choose one holder. " + check_holder + "Only then add --yes, and --fence with its fence";
  }
  return {Exit::usage, "usage",
          fmt::format("break would take {} from {}; see `{}`. The next holder could then start at once. {}",
                      printable(key), aim_text(aim, seen), command_line(context, {"show"}, key, login), next_step)};
}

std::string broken_text(const std::string& key, const Aim& aim, const LeaseInfo& seen) {
  const std::string taken = fmt::format("broken: took {} from {}", printable(key), aim_text(aim, seen));
  if (seen.foreign) return taken + ". The value is deleted. If it was a lock, its holder may still be working";
  if (has_lock_delay(seen)) return taken + ". The holder whose grant the server has lost may still be working";
  if (aim.holder && seen.released) return taken + ". Only its min-hold had kept it busy";
  return taken + ". A holder that is alive will notice at its next renewal";
}

std::string not_broken_text(const std::string& key, const Aim& aim, const LeaseInfo& seen) {
  if (aim.holder)
    return fmt::format("nothing was removed: {} no longer holds {}", holder_name(*aim.holder), printable(key));
  if (!aim.fence) return printable(key) + " was already free";
  std::string text = fmt::format("nothing was removed: {} has no holder with that fence", printable(key));
  if (seen.held && !seen.released) text += ". It is held by " + holders_text(seen);
  return text;
}

int break_one(const Context& context, const BreakArguments& given) {
  const LeaseKey key = given.key;
  const std::optional<FencingToken> fence = given.fence;
  context.require_server();
  if (fence == FencingToken{})
    throw Failure(Exit::usage, "usage", "0 is not a valid fence: give the one that show prints for the holder");
  if (fence && context.on_quorum()) {
    throw Failure(Exit::usage, "usage",
                  "--fence cannot be used with a quorum, whose servers may store different fences for one holder");
  }
  const Client client = context.client();
  const Result<LeaseInfo> inspected = client.inspect(key);
  const LeaseInfo seen = inspected.has_value() ? inspected.value() : LeaseInfo{};
  const Aim aim = aim_of(context, given, seen);
  const auto login = inspected.has_value() ? Login::confirmed : Login::unconfirmed;
  if (!given.yes) throw not_confirmed(context, key.str(), aim, seen, login);
  // If the lease can never be inspected, the break may still work, or else it has the more helpful error.
  if (!inspected.has_value() && !inspected.error().is_final()) throw failure(inspected.error());

  // Breaking a free lease could only hit a holder that has come since. But at a quorum, it removes the keys that remain
  // at a minority.
  const bool is_free = inspected.has_value() && !seen.held && !context.on_quorum();
  Result<bool> broken = false;
  if (aim.fence) {
    broken = client.break_lease(key, *aim.fence);
  } else if (!is_free) {
    broken = client.break_lease(key, given.force ? BreakMode::force : BreakMode::leases_only);
  }
  if (!broken.has_value()) throw failure(broken.error());

  if (context.json()) {
    const Json removed = broken.value() && aim.holder ? holder_json(*aim.holder) : Json();
    print_json({{"key", key.str()}, {"broken", broken.value()}, {"removed", removed}});
  } else if (broken.value()) {
    context.printer().remark(broken_text(key.str(), aim, seen));
  } else {
    context.printer().remark(not_broken_text(key.str(), aim, seen));
  }
  return number(Exit::ok);
}

}  // namespace

void add_break(CLI::App& app, Context& context) {
  auto given = std::make_shared<BreakArguments>();
  CLI::App* command = app.add_subcommand("break", "Take a lease away from its holder");
  command->footer("redlease break deploy --fence 1885733141449310 --yes");
  command->add_option("key", given->key, "The name of the lease")->required()->type_name("KEY");
  const auto set_fence = [given](std::uint64_t fence) { given->fence = FencingToken{fence}; };
  add_number<std::uint64_t>(
      *command, "--fence", set_fence,
      "Only from the holder with this fence, as show prints it, so that a successor is spared; default all holders");
  command->add_flag("--yes", given->yes, "Confirm that the holder and its command have ended");
  command->add_flag("--force", given->force, "Also delete a value that is not a redlease token")->excludes("--fence");
  command->callback([&context, given] { context.action = [&context, given] { return break_one(context, *given); }; });
}

}  // namespace redlease::cli
