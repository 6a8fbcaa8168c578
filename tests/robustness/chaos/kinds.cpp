#include "kinds.hpp"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <set>
#include <thread>

#include "framework/clients/any_guard.hpp"
#include "framework/test_kit.hpp"
#include "redlease/leader.hpp"
#include "redlease/once.hpp"

namespace redlease::inline v0 {
namespace {

enum Count : std::size_t { over_limit, same_slot, stale_fence, second_start, highest_fence, guards, terms, jobs };

// What a client currently holds, packed into 64 bits so that other processes can read it atomically. It includes the
// deadline, so the hold of a paused or killed process ends by itself.
struct Hold {
  std::uint32_t until;  // in ms since the program began
  std::uint16_t limit;
  std::uint8_t permits, slot;
};
constexpr std::uint8_t no_slot = 255;

const Deadline program_start = LeaseClock::now();
std::uint32_t to_millis(Deadline time) {
  return static_cast<std::uint32_t>((std::max(time, program_start) - program_start) / Millis(1));
}

// Returns a name in the same cluster slot as `key`, because the faults are aimed at the slots of the deployment's keys.
LeaseKey in_slot_of(const std::string& key) { return fmt::format("{{{}}}kinds", key); }

}  // namespace

KindsContest::KindsContest(Deployment& deployment)
    : config_(deployment.config(false)),
      keys_{in_slot_of(deployment.keys()[0]), in_slot_of(deployment.keys()[1])},
      contest_(clients, [this, &deployment](int id) { run_client(deployment.url(id), id); }) {}

void KindsContest::run_client(const std::string& url, int id) {
  // Close the descriptors inherited from the parent. Otherwise a connection that the parent closes would stay open.
  for (int fd = 3; fd < 1'024; ++fd) ::close(fd);
  Client client(url, {.quarantine = config_.quarantine, .acks = config_.acks});
  Dice dice(static_cast<unsigned>(::getpid()));
  while (state_.count(ContestState::stop_requested) == 0) {
    try {
      take_turn(client, dice, id, url.starts_with("quorum:"));
    } catch (const AcquireError&) {
      state_.add(ContestState::unavailable);
    }
    std::this_thread::sleep_for(dice.up_to(Millis(20)));
  }
}

void KindsContest::take_turn(Client& client, Dice& dice, int id, bool is_quorum) {
  // The wait has no limit, so that a deadlock persists until finish() detects it.
  const LeaseOptions options{.ttl = config_.ttl, .wait = forever, .op_timeout = config_.op_timeout};
  const std::int64_t known_fence = counts_.counter(highest_fence);
  const auto hold = [&](Count kind, FencingToken token, const std::function<Deadline()>& deadline, Share share = {},
                        std::optional<unsigned> slot = {}) {
    const auto fence = static_cast<std::int64_t>(to_integer(token));
    if (fence <= known_fence) ++counts_.counter(stale_fence);
    counts_.raise(highest_fence, fence);
    auto& own = holders_.counter(static_cast<std::size_t>(id));
    const Deadline end = deadline_in(dice.up_to(dice.one_in(40) ? config_.ttl : Millis(15)));
    do {
      own = std::bit_cast<std::int64_t>(Hold{to_millis(deadline()), static_cast<std::uint16_t>(share.limit),
                                             static_cast<std::uint8_t>(share.permits),
                                             static_cast<std::uint8_t>(slot.value_or(no_slot))});
      check_holders();
      std::this_thread::sleep_for(Millis(5));
    } while (LeaseClock::now() < end);
    own = 0;
    ++counts_.counter(kind);
    state_.add_done(id);
  };

  if (dice.one_in(8)) {
    run_as_leader(client, keys_[0], options, {},
                  [&](const LeaseGuard& term) { hold(terms, term.fencing_token(), [&] { return term.deadline(); }); });
  } else if (!is_quorum && dice.one_in(4)) {
    (void)run_once(client, keys_[0], {.period = Millis(100)}, options,
                   [&](const LeaseGuard& guard, const RunRecord& run) {
                     const std::size_t hash = std::hash<std::string>{}(run.period);
                     const auto period = static_cast<std::int64_t>(hash);
                     if (periods_.counter(hash % SharedPage::counters).exchange(period) == period)
                       ++counts_.counter(second_start);
                     hold(jobs, guard.fencing_token(), [&] { return guard.deadline(); });
                     return dice.one_in(2) ? 0 : 1;
                   });
  } else {
    const auto request = testing_support::random_request(dice, keys_[0], keys_[1], !is_quorum);
    request.run(client, options, {}, [&](const testing_support::GuardView& guard) {
      hold(guards, guard.fences[request.keys[0] == keys_[0] ? 0 : 1], guard.deadline, request.share, guard.slot);
    });
  }
}

// Checks that the current holders do not exceed the limit or share a slot. The holds cannot all be read atomically, so
// each is read twice. Those that have not changed all existed at the same moment, between the two passes.
void KindsContest::check_holders() {
  std::array<std::int64_t, clients> first{};
  for (std::size_t id = 0; id < first.size(); ++id) first[id] = holders_.counter(id);
  unsigned permits = 0, limit = Share::max_limit;
  std::set<unsigned> slots;
  for (std::size_t id = 0; id < first.size(); ++id) {
    const auto hold = std::bit_cast<Hold>(first[id]);
    if (holders_.counter(id) != first[id] || hold.until <= to_millis(LeaseClock::now())) continue;
    permits += hold.permits;
    limit = std::min<unsigned>(limit, hold.limit);
    if (hold.slot != no_slot && !slots.insert(hold.slot).second) ++counts_.counter(same_slot);
  }
  if (permits > limit) ++counts_.counter(over_limit);
}

Fault KindsContest::client_fault() {
  const auto strike = [this](Dice& dice) {
    const auto id = static_cast<int>(dice.one_of(clients));
    contest_.stop(id);
    std::this_thread::sleep_for(dice.up_to(2 * config_.ttl));
    dice.one_in(2) ? contest_.resume(id) : (void)contest_.kill(id, state_);
  };
  return {"SIGSTOP or kill -9 of a client of the other kinds", strike, true};
}

std::vector<std::string> KindsContest::finish() {
  std::vector<std::string> found;
  for (int id = 0; id < clients && found.empty(); ++id) {
    const std::int64_t before = state_.done(id);
    if (!eventually([&] { return state_.done(id) > before + 1; }, Millis(60'000)))
      found.push_back(fmt::format("client {} starves or is deadlocked", id));
  }
  if (const std::string ends = found.empty() ? contest_.finish(state_) : ""; !ends.empty()) found.push_back(ends);
  const auto count = [&](Count which) { return counts_.counter(which).load(); };
  if (count(over_limit) > 0) found.emplace_back("more permits than the limit, or a holder beside an exclusive one");
  if (count(same_slot) > 0) found.emplace_back("two holders had one slot");
  if (count(stale_fence) > 0) found.emplace_back("a fence was not higher than one before");
  if (count(second_start) > 0) found.emplace_back("a job started twice in a period");
  fmt::print("other kinds: {} guards, {} terms of leaders, {} periodic runs, {} failed acquires\n", count(guards),
             count(terms), count(jobs), state_.count(ContestState::unavailable));
  return found;
}

}  // namespace redlease::inline v0
