#include "counted_call.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace redlease::inline v0::detail {

std::string too_few_servers(std::size_t servers, std::size_t of, std::string_view did) {
  return fmt::format("{} of {} servers {}, and {} are needed", servers, of, did, majority_of(of));
}

Error NodeErrors::all(const Ballot& ballot, std::string_view what_yes_means) const {
  // If others have decided it, it does not matter who is slow.
  const auto is_slow = [&](std::size_t i) {
    return ballot.vote(i) == Ballot::Vote::open || errors_[i].code == Errc::timed_out;
  };
  std::size_t failed = 0;
  for (std::size_t i = 0; i < ballot.nodes(); ++i) {
    const Ballot::Vote vote = ballot.vote(i);
    failed += (vote == Ballot::Vote::unavailable || vote == Ballot::Vote::unknown) && !is_slow(i) ? 1 : 0;
  }
  const bool slow_ones_matter = ballot.nodes() - failed >= ballot.majority();
  std::optional<std::error_code> common;
  std::string reasons;
  for (std::size_t i = 0; i < ballot.nodes(); ++i) {
    const Ballot::Vote vote = ballot.vote(i);
    if (vote == Ballot::Vote::yes || vote == Ballot::Vote::no) continue;
    const bool silent = vote == Ballot::Vote::open;
    if ((is_slow(i) && !slow_ones_matter) || (!silent && errors_[i].detail.empty())) continue;
    const std::string reason = silent ? fmt::format("{} did not answer in time", nodes_.server(i)) : errors_[i].detail;
    if (reasons.find(reason) == std::string::npos) reasons += fmt::format("{} {}", reasons.empty() ? '.' : ';', reason);
    const std::error_code code = silent ? make_error_code(Errc::timed_out) : errors_[i].code;
    common = common.value_or(code) == code ? code : std::error_code();
  }
  const std::size_t open = slow_ones_matter ? 0 : ballot.count(Ballot::Vote::open);  // nobody waited for them
  bool final = false;
  for (const Errc code :
       {Errc::denied, Errc::not_a_lease, Errc::unsupported, Errc::server_error, Errc::not_ready, Errc::cancelled}) {
    final = final || (common && *common == code);
  }
  return {
      final ? *common : make_error_code(Errc::no_quorum),
      fmt::format("{}{}{}", open > 0 ? "at most " : "",
                  too_few_servers(ballot.count(Ballot::Vote::yes) + open, ballot.nodes(), what_yes_means), reasons)};
}

CountedCall::CountedCall(const QuorumNodes& nodes, Judge judge, Until until)
    : nodes_(nodes), judge_(std::move(judge)), until_(until), ballot_(nodes.size()), errors_(nodes) {}

void CountedCall::saw(std::size_t node, ScriptAnswer&& answer, Connection*) {
  Error why;
  ballot_.saw(node, judge_(node, std::move(answer), why));
  if (why.code) errors_.set(node, std::move(why));
  if (until_ != Until::most || patience_ != Deadline::max()) return;
  const std::size_t answered = ballot_.count(Ballot::Vote::yes) + ballot_.count(Ballot::Vote::no);
  if (answered < ballot_.majority()) return;
  const Deadline now = LeaseClock::now();
  patience_ = patience_until(begun_, now);
}

bool CountedCall::decided(Deadline now) const {
  if (ballot_.count(Ballot::Vote::open) == 0) return true;
  return until_ == Until::majority ? ballot_.decided() : now >= patience_;
}

}  // namespace redlease::inline v0::detail
