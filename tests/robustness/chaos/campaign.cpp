#include "campaign.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <thread>

#include "arena.hpp"
#include "counter.hpp"
#include "framework/safety/aof_history.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "kinds.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0 {
namespace {

constexpr Millis lock_delay{5'000};

// After a fault, each lease must be granted again within this time. Sentinels may need half of it.
constexpr Millis back_within{60'000};

// The statistics of one kind of fault, over all the times that it was injected.
struct Seen {
  int times{};
  std::int64_t sections{}, lost{}, unknown{}, unavailable{}, overlaps{}, lost_early{};
  Millis until_back{};  // the longest time until both leases were granted again
};

// Keeps a client process paused for as long as this object exists. Does nothing if `contest` is null.
class Standstill {
 public:
  Standstill(Contest* contest, int id) : contest_(contest), id_(id) {
    if (contest_ != nullptr) contest_->stop(id_);
  }
  ~Standstill() {
    if (contest_ != nullptr) contest_->resume(id_);
  }
  Standstill(const Standstill&) = delete;
  Standstill& operator=(const Standstill&) = delete;

 private:
  Contest* const contest_;
  const int id_;
};

// Returns every combination of a background fault with one of `faults`, which is injected while the first is in effect.
std::vector<Fault> pairs(const std::vector<BackgroundFault>& background, const std::vector<Fault>& faults) {
  std::vector<Fault> all;
  for (const BackgroundFault& first : background) {
    for (const Fault& second : faults) {
      const auto both = [first, second](Dice& dice) { first.around(dice, [&] { second.strike(dice); }); };
      all.push_back({fmt::format("{} + {}", first.name, second.name), both});
    }
  }
  return all;
}

// One part of a campaign, with its own client processes. A lossy round injects faults that may break mutual exclusion.
class Round {
 public:
  Round(Deployment& deployment, bool lossy, unsigned seed, RedisServer& resource_server, const std::string& journal)
      : deployment_(deployment), lossy_(lossy), dice_(seed), begun_(LeaseClock::now()) {
    const std::vector<std::string> keys = deployment.keys();
    const bool plain = deployment.plain_server() != nullptr;
    // The first lease has many contenders, most of which wait in its queue. The second has only a few. If there are
    // plain clients, none of those few waits, because a plain client never gets a lease that has a queue.
    const std::array roles{
        std::vector{Role::guard, Role::guard, Role::async, Role::waiter, Role::waiter, Role::waiter, Role::tries,
                    Role::tries, Role::tool},
        std::vector{Role::tries, Role::tries, plain ? Role::plain : Role::guard, plain ? Role::plain : Role::guard}};
    const std::array thread_roles{
        std::vector{Role::guard, Role::async, Role::async, Role::waiter, Role::waiter, Role::waiter, Role::tries},
        std::vector(7, Role::tries)};
    for (std::size_t i = 0; i < keys.size(); ++i) {
      ContestConfig config = deployment.config(lossy);
      config.key = keys[i];
      config.resource = keys[i] + (lossy ? ":written-lossy" : ":written");
      config.resource_url = resource_server.unix_url();
      if (!journal.empty()) config.journal = journal + (lossy ? "-lossy" : "");
      arenas_.push_back(std::make_unique<Arena>(config, roles[i], thread_roles[i]));
      if (!deployment.url(0).starts_with("quorum:")) {
        for (const RedisServer* server : deployment.servers())
          arenas_[i]->counter_servers.push_back(server->unix_url());
      }
      const auto client = [this, i](int id) {
        const RedisServer* const server = deployment_.plain_server();
        run_client(deployment_.url(id), server != nullptr ? server->unix_url() : std::string{}, *arenas_[i], id,
                   static_cast<unsigned>(::getpid()));
      };
      contests_.push_back(std::make_unique<Contest>(static_cast<int>(roles[i].size()), client, seed));
    }
  }

  void run(Millis length, std::vector<Fault> faults) {
    await_service();
    const Deadline end = deadline_in(length);
    // check_history() requires that a lossy round has seen two holders at once. If it has not by `end`, the round goes
    // on for up to a minute, using only the faults that are certain to lose leases.
    const Deadline latest = detail::deadline_after(end, lossy_ ? Millis(60'000) : Millis(0));
    const std::size_t surely_lossy = faults_that_lose_data({}).size();  // these come first in lossy_faults()
    while (LeaseClock::now() < end || (LeaseClock::now() < latest && total().overlaps == 0)) {
      const std::size_t kinds = LeaseClock::now() < end ? faults.size() : surely_lossy;
      strike(faults[dice_.one_of(static_cast<unsigned>(kinds))]);
      std::this_thread::sleep_for(dice_.up_to(Millis(100)));
    }
  }

  // Returns the faults that pause or kill a client process.
  std::vector<Fault> client_faults() {
    const Millis longest = 5 * arenas_[0]->config.ttl;
    return {{"SIGSTOP of a client that holds the lease",
             [this, longest](Dice& dice) {
               const auto i = dice.one_of(2);
               (void)contests_[i]->pause_inside(arenas_[i]->state, dice.up_to(longest));
             },
             true},
            {"kill -9 of a client that holds the lease",
             [this](Dice& dice) {
               const auto i = dice.one_of(2);
               (void)contests_[i]->kill_inside(arenas_[i]->state);
             },
             true},
            {"kill -9 of a client, whatever it is doing",
             [this](Dice& dice) {
               const auto i = dice.one_of(2);
               const auto id = static_cast<int>(dice.one_of(arenas_[i]->processes));
               (void)contests_[i]->kill(id, arenas_[i]->state);
             },
             true}};
  }

  // Ends the client processes, and checks the rules that apply to the round as a whole.
  void check_history(const std::vector<RedisServer*>& servers) {
    const auto length = std::chrono::duration_cast<Millis>(LeaseClock::now() - begun_);
    for (std::size_t i = 0; i < arenas_.size(); ++i) {
      Arena& arena = *arenas_[i];
      if (contests_[i]->anyone_ended()) broken("a client process ended before its time", arena);
      const std::string ends = contests_[i]->finish(arena.state);
      if (!ends.empty()) broken("client processes ended badly: " + ends, arena);
      // With several servers, a lossy round may see an old lease renewed after a newer grant. A replaced primary renews
      // leases until it learns of the failover, and a quorum may renew a lease if it has lost the newer one.
      const Guarantees promises{.exclusion = !lossy_, .no_revival = !lossy_ || servers.size() == 1};
      for (const std::string& violation : arena.violations(promises, length)) broken(violation, arena);
    }
    for (RedisServer* server : servers) {
      RawClient client(server->unix_url());
      const auto may_stay = [](const std::string& key) {
        return key.find("lease:") != key.npos || key.starts_with(counter_prefix);
      };
      const auto free = [&] { return std::ranges::all_of(client.keys(), may_stay); };
      // A waiter that has noticed a loss of data keeps the name busy for the lock delay.
      const Millis longest_left = std::max(arenas_[0]->config.ttl, lossy_ ? lock_delay : Millis(0));
      if (!eventually(free, longest_left + Millis(1'000))) {
        std::vector<std::string> left = client.keys();
        std::erase_if(left, may_stay);
        broken(fmt::format("a lease was left behind: {}", fmt::join(left, ", ")));
      }
    }
    if (lossy_ && total().overlaps == 0) {
      broken("no overlap was seen though leases were lost: the campaign is blind");
    }
    if (!lossy_ && has_counters() && sum(Arena::updates) == 0) broken("no update of a counter was accepted");
  }

  void judge_writes(const std::vector<AofCommand>& commands) {
    for (const auto& arena : arenas_) {
      for (const std::string& violation : redlease::check_history(commands, "", arena->config.resource).violations) {
        broken("the resource server: " + violation, *arena);
      }
    }
  }

  void broken(const std::string& what) { violations_.push_back(what); }
  void broken(const std::string& what, const Arena& arena) {
    violations_.push_back(arena.config.key + (lossy_ ? ", exclusion not promised: " : ", exclusion promised: ") + what);
  }
  const std::vector<std::string>& violations() const { return violations_; }

  void print() {
    fmt::print("{:<64} {:>5} {:>9} {:>6} {:>8} {:>12} {:>9} {:>10}\n",
               lossy_ ? "faults that may break exclusion" : "faults under which exclusion is promised", "times",
               "sections", "lost", "unknown", "unavailable", "overlaps", "back (ms)");
    Seen all = total();
    for (const auto& [name, seen] : seen_) {
      print(name, seen);
      all.times += seen.times;
      all.until_back = std::max(all.until_back, seen.until_back);
    }
    print("in all", all);
    std::int64_t refused = 0;
    std::int64_t excess = 0;
    for (const auto& arena : arenas_) {
      refused += arena->state.count(ContestState::refused_late);
      excess = std::max(excess, arena->state.count(ContestState::longest_excess));
    }
    if (has_counters()) {
      fmt::print("guarded updates: {} accepted, {} refused, {} lost\n", sum(Arena::updates),
                 sum(Arena::refused_updates), sum(Arena::lost_updates));
    }
    fmt::print("late writes refused: {}; calls ended at most {} ms late, losses were signalled at most {} ms late\n\n",
               refused, excess, maximum(Arena::latest_signal));
  }

  std::int64_t maximum(Arena::Count which) const {
    return std::max((*arenas_[0])[which].load(), (*arenas_[1])[which].load());
  }

 private:
  bool has_counters() const { return !arenas_[0]->counter_servers.empty(); }
  std::int64_t sum(Arena::Count which) const { return (*arenas_[0])[which] + (*arenas_[1])[which]; }

  static void print(const std::string& name, const Seen& seen) {
    fmt::print("{:<64} {:>5} {:>9} {:>6} {:>8} {:>12} {:>9} {:>10}\n", name, seen.times, seen.sections, seen.lost,
               seen.unknown, seen.unavailable, seen.overlaps, seen.until_back.count());
  }

  Seen total() {
    Seen seen;
    for (const auto& arena : arenas_) {
      seen.sections += arena->sections();
      seen.lost += (*arena)[Arena::lost];
      seen.unknown += arena->state.count(ContestState::unknown);
      seen.unavailable += arena->state.count(ContestState::unavailable);
      seen.lost_early += arena->state.count(ContestState::lost_early);
      seen.overlaps += arena->state.count(ContestState::overlaps);
    }
    return seen;
  }

  // Prints what each server stores for this lease, to help find out why nobody has been granted it for seconds.
  void describe(const std::string& key) {
    for (RedisServer* server : deployment_.servers()) {
      RawClient client(server->unix_url());
      const auto ask = [&](const std::vector<std::string>& command) { return to_string(client.command(command)); };
      fmt::print(stderr, "{} at port {}, a {}: holder {}, ends in {} ms, queue {}, fence {}\n", key, server->port(),
                 client.info("role"), ask({"GET", key}), ask({"PTTL", key}),
                 ask({"ZRANGE", detail::helper_name(key, detail::queue_suffix), "0", "-1"}),
                 ask({"GET", detail::helper_name(key, detail::meta_suffix)}));
    }
  }

  // Waits until each lease has been held once more, and returns how long that took.
  Millis await_service() {
    const Stopwatch watch;
    for (const auto& arena : arenas_) {
      const std::int64_t before = arena->sections();
      const auto served = [&] { return arena->sections() > before; };
      const Deadline latest = deadline_in(back_within);
      while (!eventually(served)) {
        describe(arena->config.key);
        if (LeaseClock::now() > latest) throw std::runtime_error(arena->config.key + ": nobody is served any more");
        deployment_.restore();  // another failover may have happened since the last restore()
      }
    }
    return watch.elapsed_ms();
  }

  // Injects one fault, waits for the service to recover, and updates the fault's statistics. During a third of the
  // server and network faults, a random client is paused too.
  void strike(const Fault& fault) {
    const Seen before = total();
    const auto lease = dice_.one_of(2);
    const auto id = static_cast<int>(dice_.one_of(4));
    const bool stopped = dice_.one_in(3) && !fault.of_a_client;
    fmt::print(stderr, "{:9.3f} s  {}{}\n", std::chrono::duration<double>(LeaseClock::now() - begun_).count(),
               fault.name, stopped ? ", and a client stands still" : "");
    // The fault gets its own Dice, so that the later faults do not depend on how many random numbers this one uses.
    Dice own(dice_.roll());
    {
      const Standstill standstill{stopped ? contests_[lease].get() : nullptr, id};
      fault.strike(own);
    }
    deployment_.restore();
    const Millis until_back = await_service();
    const Seen after = total();
    if (!lossy_ && after.overlaps + after.lost_early > before.overlaps + before.lost_early) {
      broken(fmt::format("exclusion failed during or just before: {}", fault.name));
    }
    Seen& seen = seen_[fault.name];
    ++seen.times;
    seen.sections += after.sections - before.sections;
    seen.lost += after.lost - before.lost;
    seen.unknown += after.unknown - before.unknown;
    seen.unavailable += after.unavailable - before.unavailable;
    seen.overlaps += after.overlaps - before.overlaps;
    seen.until_back = std::max(seen.until_back, until_back);
  }

  Deployment& deployment_;
  const bool lossy_;
  Dice dice_;
  const Deadline begun_;
  std::vector<std::unique_ptr<Arena>> arenas_;
  std::vector<std::unique_ptr<Contest>> contests_;
  std::map<std::string, Seen> seen_;
  std::vector<std::string> violations_;
};

}  // namespace

std::vector<std::string> run_campaign(Deployment& deployment, unsigned seed, Millis length, const std::string& journal,
                                      bool overlap) {
  std::vector<std::string> violations;
  RedisServer resource_server(aof_config());
  std::vector<std::unique_ptr<Round>> rounds;
  for (const bool lossy : {false, true}) {
    Round& round = *rounds.emplace_back(std::make_unique<Round>(deployment, lossy, seed, resource_server, journal));
    std::vector<Fault> faults = lossy ? deployment.lossy_faults() : deployment.safe_faults();
    std::optional<KindsContest> kinds;
    if (!lossy) {
      if (overlap) faults = pairs(deployment.background_faults(), faults);
      for (Fault& fault : round.client_faults()) faults.push_back(std::move(fault));
      faults.push_back(kinds.emplace(deployment).client_fault());
    }
    // Runs a step, and records an exception as a violation, so that the later steps still run. They may then fail too,
    // for example because a server still hangs, and all the failures are reported.
    const auto attempt = [&](auto step) {
      try {
        step();
      } catch (const std::exception& e) {
        round.broken(e.what());
      }
    };
    attempt([&] { round.run(lossy ? length / 4 : length * 3 / 4, std::move(faults)); });
    attempt([&] {
      if (!kinds) return;
      for (const std::string& violation : kinds->finish()) round.broken("other kinds: " + violation);
    });
    attempt([&] { round.check_history(deployment.servers()); });
  }
  resource_server.shut_down();
  const std::vector<AofCommand> writes = read_history(resource_server.dir());
  for (const auto& round : rounds) {
    round->judge_writes(writes);
    round->print();
    violations.insert(violations.end(), round->violations().begin(), round->violations().end());
  }
  const auto maximum = [&](Arena::Count which) {
    return std::max(rounds[0]->maximum(which), rounds[1]->maximum(which));
  };
  if (maximum(Arena::measured) > 0) {
    fmt::print("a client grew by at most {} KiB, {} files and {} threads\n", maximum(Arena::growth),
               maximum(Arena::more_files), maximum(Arena::more_threads));
  }
  for (const std::string& key : deployment.keys()) {
    for (const std::string& violation : deployment.violations_in_history(key))
      violations.push_back(key + ": " + violation);
  }
  return violations;
}

}  // namespace redlease::inline v0
