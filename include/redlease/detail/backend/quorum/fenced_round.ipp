#include "redlease/detail/backend/quorum/fenced_round.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>
#include <vector>

#include "redlease/detail/backend/quorum/quorum_commands.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {

Task<void> FencedRound::run(FanOut::Encode encode, FunctionRef<void(FanOut::Result&)> on_result,
                            Stragglers stragglers) {
  std::array<FencingToken, max_nodes> raised_to{};
  const auto encode_raise = [&](Encoder& out, std::size_t server) {
    encode_quorum_raise(out, key_, token_, raised_to[server]);
  };
  requests.send_all(encode);
  while (!votes.decided(Deadline::min()) || requests.has_result()) {
    const Deadline until = stragglers == Stragglers::skip_if_contended ? votes.until() : Deadline::max();
    FanOut::Result* const result = co_await requests.next(until);
    if (result == nullptr) break;
    const bool answers_first_request = raised_to[result->index] == FencingToken{};
    if (answers_first_request) {
      const std::size_t server = result->index;
      on_result(*result);
      // A server that was asked again must not have voted. The reverse does not hold, because a stop request may have
      // ended the new request already.
      REDLEASE_ASSERT(!requests.is_pending(server) || votes.ballot().vote(server) == Ballot::Vote::open);
    } else {
      on_raised(*result);
    }

    // Each server chooses a fence itself, but a majority must store the same one. So after counting the results that
    // have arrived, we ask the servers with a lower fence to raise it. If the outcome is already decided, we still send
    // these requests, so that more servers store the fence, but do not wait for the replies.
    for (std::size_t i = 0; i < servers_.size() && !requests.has_result(); ++i) {
      if (requests.is_pending(i)) continue;
      const auto fence = votes.raise(i);
      if (!fence) continue;
      raised_to[i] = *fence;
      requests.send(i, encode_raise, Link::Priority::release);
    }
  }

  if (requests.is_stopped()) errors.on_stop();

  // Cancelling discards the requests that are still unsent, so we can be sure that their servers granted nothing.
  requests.cancel();
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if (votes.ballot().vote(i) != Ballot::Vote::open || requests.connection(i) != 0) continue;
    const Error& known = servers_[i].node.commands.last_error();
    on_failure(i, known.code ? known : Error{Errc::timed_out, {}}, /*maybe_executed=*/false);
  }
}

void FencedRound::on_raised(FanOut::Result& result) {
  if (std::int64_t fence = 0; matches(result.reply, "stored", fence)) {
    votes.on_raised(result.index, to_fence(fence));
  } else if (matches(result.reply, "gone") || matches(result.reply, "taken")) {
    on_failure(result.index, {Errc::lost, fmt::format("{} lost it again at once", result.server)},
               /*maybe_executed=*/false);
  } else {
    reject_reply(result);
    on_failure(result.index, failure_of(result), /*maybe_executed=*/true);
  }
}

void FencedRound::on_failure(std::size_t server, Error error, bool maybe_executed) {
  errors.set(server, std::move(error));
  votes.on_failure(server, maybe_executed, servers_.loop.cached_now());
}

Error FencedRound::error(std::string_view what_yes_means) const {
  Error error = errors.all(votes.ballot(), what_yes_means);
  if (!votes.ballot().has_majority()) return error;
  // Enough servers have voted yes, so the round has failed because some of them have not raised their fence.
  std::vector<std::string_view> unconfirmed;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if (votes.awaits_raise(i)) unconfirmed.push_back(servers_.nodes.server(i));
  }
  const std::string_view when = requests.is_stopped() ? "before a stop was requested" : "in time";
  error.detail = with_sentence(
      error.detail, fmt::format("But {} did not confirm the fencing token {}", fmt::join(unconfirmed, " and "), when));
  return error;
}

ServerSet FencedRound::maybe_granted() const noexcept {
  ServerSet servers = 0;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if (votes.may_have_granted(i)) servers |= only(i);
  }
  return servers;
}

}  // namespace redlease::inline v0::detail
