#include "redlease/detail/backend/quorum/vote_count.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <system_error>

#include "redlease/detail/base/error_table.hpp"

namespace redlease::inline v0::detail {

bool NodeErrors::is_slow(const Ballot& ballot, std::size_t node) const noexcept {
  return ballot.vote(node) == Ballot::Vote::open || errors_[node].code == Errc::timed_out;
}

// Whether the servers that have not replied could still have helped to form a majority. If too many others have failed,
// the operation ends without waiting for those servers, and the error must not blame them for being slow.
bool NodeErrors::slow_servers_matter(const Ballot& ballot) const noexcept {
  std::size_t failed = 0;
  for (std::size_t i = 0; i < ballot.nodes(); ++i) {
    if (Ballot::is_failure(ballot.vote(i)) && !is_slow(ballot, i)) ++failed;
  }
  return ballot.nodes() - failed >= ballot.majority();
}

// Returns why a server has voted neither yes nor no. The result is empty if it has voted, or if no reason is known.
std::optional<Error> NodeErrors::failure_of(const Ballot& ballot, std::size_t node) const {
  const Ballot::Vote vote = ballot.vote(node);
  if (vote == Ballot::Vote::yes || vote == Ballot::Vote::no) return std::nullopt;
  if (vote == Ballot::Vote::open && is_stopped_)
    return Error{Errc::cancelled, "a stop was requested while replies were still expected"};
  if (vote == Ballot::Vote::open)
    return Error{Errc::timed_out, fmt::format("{} did not reply in time", nodes_.server(node))};
  if (errors_[node].detail.empty()) return std::nullopt;
  return errors_[node];
}

Error NodeErrors::all(const Ballot& ballot, std::string_view what_yes_means) const {
  const bool slow_ones_matter = slow_servers_matter(ballot);
  std::optional<std::error_code> common;  // the code that all failures share, or a zero code if they differ
  std::error_code final_code;
  std::size_t final_errors = 0;
  std::string reasons;
  for (std::size_t i = 0; i < ballot.nodes(); ++i) {
    if (is_slow(ballot, i) && !slow_ones_matter) continue;
    const std::optional<Error> failure = failure_of(ballot, i);
    if (!failure) continue;

    const bool is_new_reason = !reasons.contains(failure->detail);
    if (is_new_reason) reasons += fmt::format("{} {}", reasons.empty() ? '.' : ';', failure->detail);

    const std::error_code code = failure->code;
    if (!common) common = code;
    if (*common != code) common = std::error_code();
    if (is_final(code)) {
      if (final_errors == 0) final_code = code;
      ++final_errors;
    }
  }
  // If the slow servers did not matter, the operation has not waited for their replies, and they may have voted yes. So
  // the error's text counts them among the yes votes, and says "at most".
  const std::size_t open = slow_ones_matter ? 0 : ballot.count(Ballot::Vote::open);
  std::error_code code = Errc::no_quorum;
  if (ballot.nodes() - final_errors < ballot.majority()) {
    code = final_code;
  } else if (common == Errc::not_ready || common == Errc::cancelled || common == Errc::overloaded) {
    code = *common;
  }
  return {code, fmt::format("{}{} of {} servers {}, and {} are needed{}", open > 0 ? "at most " : "",
                            ballot.count(Ballot::Vote::yes) + open, ballot.nodes(), what_yes_means, ballot.majority(),
                            reasons)};
}

Task<void> VoteCount::count(FanOut& requests, Judge judge, Until until) {
  const Deadline begun = loop_.cached_now();
  const bool stops_at_majority = until == Until::majority || until == Until::majority_or_timeout;
  Deadline give_up = Deadline::max();
  while (!stops_at_majority || !ballot_.decided() || requests.has_result()) {
    FanOut::Result* const result = co_await requests.next(give_up);
    if (result == nullptr) break;
    Error why;
    ballot_.record(result->index, judge(*result, why));
    if (why.code) errors_.set(result->index, std::move(why));

    if (until == Until::majority_or_timeout)
      give_up = std::min(give_up, deadline_after(loop_.now(), time_left(requests.deadline(), begun)));
    const std::size_t replies = ballot_.count(Ballot::Vote::yes) + ballot_.count(Ballot::Vote::no);
    if (until == Until::all_but_stragglers && replies >= ballot_.majority())
      give_up = std::min(give_up, straggler_deadline(begun, loop_.now()));
  }
  if (requests.is_stopped()) errors_.on_stop();
}

ServerSet servers_that_voted(const Ballot& ballot, Ballot::Vote vote) noexcept {
  ServerSet servers = 0;
  for (std::size_t i = 0; i < ballot.nodes(); ++i) {
    if (ballot.vote(i) == vote) servers |= only(i);
  }
  return servers;
}

Ballot::Vote vote_of(ReleaseOutcome outcome) noexcept {
  switch (outcome) {
    case ReleaseOutcome::released: return Ballot::Vote::yes;
    case ReleaseOutcome::not_held: return Ballot::Vote::no;
    case ReleaseOutcome::unknown: return Ballot::Vote::unknown;
    case ReleaseOutcome::unavailable: break;
  }
  return Ballot::Vote::unavailable;
}

Ballot::Vote vote_of(RenewOutcome outcome) noexcept {
  switch (outcome) {
    case RenewOutcome::renewed: return Ballot::Vote::yes;
    case RenewOutcome::lost: return Ballot::Vote::no;
    case RenewOutcome::unknown: return Ballot::Vote::unknown;
    case RenewOutcome::unavailable: break;
  }
  return Ballot::Vote::unavailable;
}

Error undecided(const Ballot& ballot, Error error) {
  if (ballot.may_be_done()) error.code = Errc::unknown_outcome;
  return error;
}

}  // namespace redlease::inline v0::detail
