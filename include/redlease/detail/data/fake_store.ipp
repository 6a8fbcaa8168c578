#include "redlease/detail/data/fake_store.hpp"

#include <cstdint>
#include <exception>
#include <mutex>
#include <optional>
#include <string>
#include <system_error>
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

// Returns nothing if the store pretends that no reply has come.
std::optional<CommandReply> call_store(const Core& core, const std::vector<std::string>& command) try {
  return core.store(command);
} catch (const std::system_error& error) {
  if (error.code() == Errc::unknown_outcome) return {};
  return CommandReply::from_error(error.what());
} catch (const std::exception& error) {
  return CommandReply::from_error(error.what());
} catch (...) {
  return CommandReply::from_error("the store has thrown an exception");
}

}  // namespace

GuardedReply run_in_store(Core& core, const GuardedRequest& request, CommandList commands) {
  using enum GuardedReply::Outcome;
  Loop::assert_none_locked();
  const std::scoped_lock lock(process_wide<StoreTurns>().mutex);
  std::int64_t position = 0;
  for (const GuardedLease& lease : request.leases) {
    ++position;
    if (const std::optional<LossCause> cause = core.backend().loss_in_process(lease.key, lease.token))
      return {.outcome = cause == LossCause::taken ? taken : gone, .number = position};
  }

  // The commands behind one without a reply still go to the store, so that it can play a whole write that has run.
  GuardedReply answer{.outcome = done};
  bool is_unanswered = false;
  for (const std::vector<std::string>& command : commands) {
    const std::optional<CommandReply> reply = call_store(core, command);
    is_unanswered = is_unanswered || !reply;
    answer.replies.push_back(reply.value_or(CommandReply()));
    if (answer.replies.back().kind() != CommandReply::Kind::error) continue;
    answer = {
        .outcome = failed, .text = printable(answer.replies.back().error()), .number = std::ssize(answer.replies)};
    break;
  }
  if (is_unanswered) return {.error = {Errc::timed_out, "the fake store has given no reply"}, .is_in_doubt = true};
  return answer;
}

}  // namespace redlease::inline v0::detail
