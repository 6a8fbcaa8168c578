#include "quorum_state.hpp"

#include <utility>

#include <fmt/format.h>
#include "../answers.hpp"
#include "../redis/release_command.hpp"

namespace redlease::inline v0::detail {

namespace {

// How long what is owed to a server that cannot be reached is remembered. Leases are rarely longer.
constexpr std::chrono::minutes owed_for{10};

// The longest op_timeout that is usual, and time for clocks that differ.
constexpr Millis due_after{1'100};

class TakeBackCall final : public QuorumCall {
 public:
  TakeBackCall(Millis retention, std::string_view key, std::string_view token, std::uint32_t servers)
      : command_(retention, key, token, false, Waiters::not_told), open_(servers) {}
  bool done() const noexcept { return open_ == 0; }

  const ScriptCall& call(std::size_t, const Connection&) override { return command_; }
  std::optional<Error> barred(std::size_t node) override {
    return owes(node) ? std::nullopt : std::optional<Error>(Error{});
  }
  void saw(std::size_t node, ScriptAnswer&& answer, Connection*) override {
    if (!owes(node)) return;
    if (ReleaseCommand::decode(std::move(answer), Leaving::release).error.code) {
      failed_ = true;
    } else {
      open_ &= ~(std::uint32_t{1} << node);
    }
  }
  bool decided(Deadline) const override { return failed_ || done(); }

 private:
  bool owes(std::size_t node) const noexcept { return (open_ >> node & 1) != 0; }

  const QuorumReleaseCommand command_;
  std::uint32_t open_;
  bool failed_{false};
};

}  // namespace

QuorumState::QuorumState(const std::vector<Endpoint>& endpoints, Millis quarantine, Millis retention,
                         std::size_t max_connections, std::size_t max_inboxes, std::shared_ptr<Observer> told,
                         const Clock& c)
    : nodes(endpoints, quarantine, retention),
      lanes(nodes, max_connections),
      observer(std::move(told)),
      clock(c),
      inboxes_left(static_cast<std::ptrdiff_t>(max_inboxes)) {}

void QuorumState::run(Lanes& on, QuorumCall& call, const Limits& limits) {
  nodes.look_again();
  send_owed(on);
  QuorumRun(on, call, clock, observer.get()).run(limits);
}

void QuorumState::send_owed(Lanes& on, Pipeline::Listener* listener) {
  const Deadline now = LeaseClock::now();
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!nodes.owes(i, now) || on[i].connection() == nullptr) continue;
    for (const QuorumNodes::Owed& owed : nodes.take_owed(i, now)) {
      if (!send_behind(on, i, QuorumReleaseCommand(nodes.retention(), owed.key, owed.token, true), listener))
        nodes.owe(i, owed);
    }
  }
}

void QuorumState::owe(std::size_t node, std::string_view key, std::string_view token) noexcept {
  try {
    nodes.owe(node, {std::string(key), std::string(token), deadline_in(due_after), deadline_in(owed_for)});
  } catch (const std::bad_alloc&) {
    // The lease ends there with its ttl.
  }
}

void QuorumState::withdraw(Lanes& on, std::string_view key, std::string_view token, bool unsettled,
                           std::uint32_t servers, Waiters waiters, Pipeline::Listener* listener) {
  const QuorumReleaseCommand command(nodes.retention(), key, token, unsettled, waiters);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if ((servers >> i & 1) == 0) continue;
    if (!send_behind(on, i, command, listener) || on[i].overdue()) owe(i, key, token);
  }
}

bool QuorumState::take_back(Lanes& on, std::string_view key, std::string_view token, std::uint32_t servers,
                            const Limits& limits) {
  const std::uint64_t connections = on.serial();
  TakeBackCall call(nodes.retention(), key, token, servers);
  run(on, call, limits);
  return call.done() && on.serial() == connections;
}

std::optional<Error> QuorumState::too_long(Millis ttl) const {
  const Millis quarantine = nodes.quarantine();
  if (quarantine == Millis(0) || ttl <= quarantine) return std::nullopt;
  return Error{
      Errc::unsupported,
      fmt::format(
          "the lease would last {} ms, longer than ClientOptions::quarantine ({} ms), so a server that restarts could "
          "grant it again. Choose a shorter ttl and min_hold, or a longer quarantine on all clients; nothing was sent",
          ttl.count(), quarantine.count())};
}

Released QuorumState::release(Lanes& on, std::string_view key, std::string_view token, bool unsettled,
                              const Limits& limits, std::uint32_t servers, std::optional<Millis> min_hold) {
  const QuorumReleaseCommand command(nodes.retention(), key, token, unsettled, Waiters::told, min_hold);
  if (min_hold) servers = 0;  // an owed release would not heed it
  bool taken = false;
  std::size_t forgotten = 0;
  CountedCall call(nodes, command, [&](std::size_t node, ScriptAnswer&& answer, Error& why) {
    Released released = ReleaseCommand::decode(std::move(answer), Leaving::release);
    why = std::move(released.error);
    // It has granted nothing since it started, so nobody else got the lease there. But one server must have had it.
    const bool minority = forgotten + 1 < majority_of(nodes.size());
    if (released.outcome == ReleaseOutcome::not_held && minority && nodes.quarantined(node)) {
      ++forgotten;
      return Ballot::Vote::yes;
    }
    taken = taken || released.cause == LossCause::taken;
    return vote_of(released.outcome);
  });
  run(on, call, limits);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if ((servers >> i & 1) == 0) continue;
    const Ballot::Vote vote = call.ballot().vote(i);
    const bool unanswered = vote == Ballot::Vote::open && (unsettled || on[i].overdue());
    if (vote == Ballot::Vote::unavailable || vote == Ballot::Vote::unknown || unanswered) owe(i, key, token);
  }
  Released released = released_by(call.ballot(), taken, forgotten);
  if (nothing_left(released.outcome)) return released;
  released.error = call.error("released it");
  if (released.outcome == ReleaseOutcome::unknown) released.error.code = Errc::unknown_outcome;
  return released;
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

Released released_by(const Ballot& ballot, bool taken, std::size_t forgotten) noexcept {
  const std::size_t yes = ballot.count(Ballot::Vote::yes);
  const bool settled = yes > forgotten && yes + ballot.count(Ballot::Vote::no) >= ballot.majority();
  if (ballot.refused()) {
    return {ReleaseOutcome::not_held, taken ? LossCause::taken : LossCause::gone, {}};
  }
  if (settled) return {ReleaseOutcome::released, {}, {}};
  return {ballot.may_be_done() ? ReleaseOutcome::unknown : ReleaseOutcome::unavailable, {}, {}};
}

}  // namespace redlease::inline v0::detail
