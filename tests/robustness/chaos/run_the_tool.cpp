// Implements the contender of a chaos run that uses the command-line tool. It starts `redlease run` in a loop, and
// watches from outside how long each command lives.
#include <fmt/core.h>

#include <algorithm>
#include <stdexcept>
#include <thread>

#include "arena.hpp"
#include "cli/base/exit_code.hpp"
#include "framework/failure_text.hpp"
#include "framework/process/machine_delay.hpp"
#include "framework/tool/tool.hpp"

namespace redlease::inline v0 {
namespace {

std::string text_of(Millis time) { return std::to_string(time.count()) + "ms"; }

class ToolUser {
 public:
  ToolUser(const std::string& url, Arena& arena, int id, unsigned seed)
      : setup_{.url = url,
               .env = {{"REDLEASE_ACKS", std::to_string(arena.config.acks)},
                       {"REDLEASE_QUARANTINE", text_of(arena.config.quarantine)}}},
        arena_(arena),
        id_(id),
        dice_(seed),
        journal_(journal_of(arena.config, arena.state, id)) {}

  void take_a_turn() {
    const ContestConfig& config = arena_.config;
    const std::int64_t known = arena_[Arena::highest_fence];
    const auto delay = delay_.total();
    journal_.ask(config.key);
    const double seconds = std::chrono::duration<double>(dice_.up_to(config.ttl / 3)).count();
    Tool tool({"run", config.key, "--ttl", text_of(config.ttl), "--op-timeout", text_of(config.op_timeout), "--wait",
               text_of(dice_.up_to(3 * config.ttl)), "--", "sh", "-c",
               fmt::format("echo $$ $REDLEASE_FENCE; exec sleep {:.3f}", 0.02 + seconds)},
              setup_);
    bool granted = false;
    Deadline held{};  // the time until which the command held the lease
    while (is_alive(tool.pid())) {
      const std::string output = granted ? "" : tool.out();
      if (output.ends_with('\n')) {
        granted = true;
        held = watch_command(output, known, delay);
      }
      std::this_thread::sleep_for(Millis(1));
    }
    write_down(tool.wait(), held);
  }

 private:
  // Watches the command until it ends, and returns the last time at which it counted as the holder. The command counts
  // as the holder for as long as it lives, whatever happens to the tool or to this process.
  //
  // `output` has the command's pid and fence. `known` and `delay` are the highest fence and delay_.total() from before
  // the tool was started.
  Deadline watch_command(const std::string& output, std::int64_t known, LeaseClock::duration delay) {
    std::size_t end = 0;
    const pid_t command = std::stoi(output, &end);
    const std::int64_t fence = std::stoll(output.substr(end));
    if (fence <= known) ++arena_[Arena::stale_fences];
    arena_.raise(Arena::highest_fence, fence);
    ContestState& state = arena_.state;
    // If this contender was killed and restarted, its previous command may still be running. That is an overlap too.
    bool met = state.inside(id_);
    state.is_held_by(id_, command);
    state.still_inside(id_, Deadline::max());
    Deadline seen{}, seen_alone{};
    for (Deadline now = LeaseClock::now(); is_alive(command); now = LeaseClock::now()) {
      if (seen == Deadline{}) {
        journal_.note(Journal::granted, now, arena_.config.key, static_cast<std::uint64_t>(fence));
        seen_alone = now;
      }
      seen = now;
      met = met || state.overlaps_another(id_);
      if (!met) seen_alone = now;
      std::this_thread::sleep_for(Millis(1));
    }
    state.leave(id_);
    state.add_done(id_);
    // If the machine was too busy, the tool may have had no chance to end the command in time, so an overlap is
    // excused.
    if (delay_.total() - delay > arena_.config.ttl / 10) return seen_alone;
    if (met) state.add(ContestState::overlaps);
    return seen;
  }

  // Records the tool's outcome in the counters and the journal. `held` is the result of watch_command(), or zero if the
  // command was never seen alive.
  void write_down(const ToolResult& result, Deadline held) {
    using cli::Exit;
    const auto exit = static_cast<Exit>(result.exit);
    const bool refused = exit == Exit::busy || exit == Exit::unavailable || exit == Exit::denied;
    if (!refused && exit != Exit::ok && exit != Exit::lost && exit != Exit::unknown) {
      throw std::runtime_error(fmt::format("redlease run ended with {}: {}", result.exit, result.err));
    }
    if (exit == Exit::lost) ++arena_[Arena::lost];
    if (exit == Exit::unknown) arena_.state.add(ContestState::unknown);
    if (refused) arena_.state.add(exit == Exit::busy ? ContestState::busy : ContestState::unavailable);
    if (held == Deadline{}) return journal_.note(refused ? Journal::refused : Journal::unclear);
    journal_.note(exit == Exit::lost ? Journal::lost : Journal::releases, held);
    if (exit != Exit::lost) journal_.note(Journal::released);
  }

  const ToolSetup setup_;
  Arena& arena_;
  const int id_;
  Dice dice_;
  Journal journal_;
  const MachineDelay delay_{Millis(1)};
};

}  // namespace

void run_the_tool(const std::string& url, Arena& arena, int id, unsigned seed) {
  ToolUser user(url, arena, id, seed);
  while (arena.state.count(ContestState::stop_requested) == 0) user.take_a_turn();
}

}  // namespace redlease::inline v0
