#include "redlease/detail/data/fake_store.hpp"

#include <fmt/format.h>

#include <cstdint>
#include <exception>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/base/printable.hpp"
#include "redlease/detail/base/process_wide.hpp"

namespace redlease::inline v0::detail {
namespace {

// Several Clients may share a store, so the mutex belongs to the process. A lease can end while the store runs, since
// the store may use the Client. But the next holder's commands wait here, so to them it has ended afterwards.
struct StoreTurns {
  std::recursive_mutex mutex;
};

CommandReply call_store(const Core& core, const std::vector<std::string>& command) try {
  return core.store(command);
} catch (const std::exception& error) {
  return CommandReply::from_error(error.what());
} catch (...) {
  return CommandReply::from_error("the store has thrown an exception");
}

}  // namespace

std::optional<GuardedReply> find_loss_in_process(const HeldLeases& leases) {
  std::int64_t position = 0;
  for (const HeldLeases::Name& name : leases.names()) {
    ++position;
    const auto cause = leases.core().backend().loss_in_process(name.context.full_key(), name.token.str());
    if (!cause) continue;
    using enum GuardedReply::Outcome;
    return GuardedReply{.outcome = cause == LossCause::taken ? taken : gone, .number = position};
  }
  return std::nullopt;
}

GuardedReply run_in_store(const HeldLeases& leases, CommandList commands) {
  Loop::assert_none_locked();
  const std::scoped_lock lock(process_wide<StoreTurns>().mutex);
  if (std::optional<GuardedReply> loss = find_loss_in_process(leases)) return *std::move(loss);
  Replies replies;
  for (const std::vector<std::string>& command : commands) {
    const CommandReply& reply = replies.emplace_back(call_store(leases.core(), command));
    if (reply.kind() != CommandReply::Kind::error) continue;
    return {.outcome = GuardedReply::Outcome::failed,
            .text = printable(fmt::format("{} (command {}, {}, has failed, and those before it have run)",
                                          reply.error(), replies.size(), command.front())),
            .number = std::ssize(replies)};
  }
  return {.outcome = GuardedReply::Outcome::done, .replies = std::move(replies)};
}

}  // namespace redlease::inline v0::detail
