// Implements the contenders of a chaos run that use the library. Each acquires, holds and releases leases in a loop,
// and counts the violations that it sees.
#include "arena.hpp"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include "counter.hpp"
#include "framework/clients/event_loop.hpp"
#include "framework/process/machine_delay.hpp"
#include "framework/process/resources.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/fenced.hpp"

namespace redlease::inline v0 {
namespace {

using std::chrono::duration_cast;
using std::chrono::microseconds;

// How often a holder checks its lease, and looks for a second holder.
constexpr microseconds look_around{500};

// A process takes its baseline Size only after this time, when its buffers, pools and heap have stopped growing.
constexpr Millis warm_up{30'000};

struct Size {
  std::int64_t memory{resident_kib()};
  std::int64_t files{count_entries("/proc/self/fd")};
  std::int64_t threads{count_entries("/proc/self/task")};
};

// What the threads of a process share.
struct Process {
  Client client, resource_client;
  // Delays of up to 1 ms are ignored. Over a long wait they would add up, and could hide that a call was late.
  const MachineDelay delay{Millis(1)};
};

// NOLINTBEGIN(bugprone-derived-method-shadowing-base-method): a template calls these members in place of the guard's

// Adapts an AsyncGuard to the interface of a LeaseGuard, so that Player::hold_and_release() can use either.
class AsyncHolding : public AsyncGuard {
 public:
  AsyncHolding(AsyncGuard guard, testing_support::AsyncCaller& caller)
      : AsyncGuard(std::move(guard)), caller_(caller) {}

  ReleaseOutcome release() {
    const Deadline end = deadline();
    loss_ = AsyncGuard::loss();
    const ReleaseOutcome outcome = caller_.release(static_cast<AsyncGuard&&>(*this));
    if (!loss_ && outcome == ReleaseOutcome::not_held)
      loss_ = LeaseClock::now() < end ? LossCause::gone : LossCause::deadline;
    return outcome;
  }
  std::optional<LossCause> loss() const { return loss_; }  // after release()

 private:
  testing_support::AsyncCaller& caller_;
  std::optional<LossCause> loss_;
};

// A guard with await_release = false, which takes effect only in the destructor. So release() destroys the guard, and
// cannot know the outcome.
class QueuedHolding : public LeaseGuard {
 public:
  using LeaseGuard::LeaseGuard;

  ReleaseOutcome release() {
    loss_ = LeaseGuard::loss();
    const LeaseGuard ending(static_cast<LeaseGuard&&>(*this));
    return ReleaseOutcome::unknown;
  }
  std::optional<LossCause> loss() const { return loss_; }  // after release()

 private:
  std::optional<LossCause> loss_;
};

// NOLINTEND(bugprone-derived-method-shadowing-base-method)

// One contender, which runs on one thread.
class Player {
 public:
  Player(Process& process, Arena& arena, int id, unsigned seed)
      : arena_(arena),
        config_(arena.config),
        role_(arena.roles.at(static_cast<std::size_t>(id))),
        id_(id),
        dice_(seed),
        journal_(journal_of(config_, arena.state, id)),
        client_(process.client),
        resource_client_(process.resource_client),
        delay_(process.delay),
        counter_(arena.counter_servers, config_.key, config_.op_timeout) {}

  void step() {
    if (dice_.one_in(3)) acquire_uncontended_name();
    take_a_turn();
  }

  void run() {
    const Stopwatch life;
    std::optional<Size> settled;
    while (arena_.state.count(ContestState::stop_requested) == 0) {
      step();
      if (!settled && life.elapsed() > warm_up) settled.emplace();
    }
    if (life.elapsed() < 2 * warm_up) return;  // the process has not lived long enough to show a leak
    const Size now;
    ++arena_[Arena::measured];
    arena_.raise(Arena::growth, now.memory - settled->memory);
    arena_.raise(Arena::more_files, now.files - settled->files);
    arena_.raise(Arena::more_threads, now.threads - settled->threads);
  }

 private:
  struct Write {
    std::string token;
    FencingToken fence;
  };

  // Acquires and releases one of 100,000 other names, for which there is practically no contention.
  void acquire_uncontended_name() {
    const std::string key = config_.key + "-" + std::to_string(dice_.one_of(100'000));
    const LeaseOptions options{.ttl = config_.ttl, .op_timeout = config_.op_timeout};
    journal_.ask(key);
    auto result = timed("try_acquire", config_.op_timeout, [&] { return client_.try_acquire<Lease>(key, options); });
    const bool unclear = result.outcome() == AcquireOutcome::unknown;
    if (auto lease = std::move(result).lease()) {
      journal_.note(Journal::granted, lease->deadline(), key, fence_of(*lease));
      release(*lease);
    } else {
      journal_.note(unclear ? Journal::unclear : Journal::refused);
    }
  }

  void take_a_turn() {
    if (dice_.one_in(8)) write_late();
    if (late_update_) update_counter(*std::exchange(late_update_, std::nullopt));
    if (role_ == Role::async) return take_an_async_turn();
    LeaseOptions options{.ttl = config_.ttl, .op_timeout = config_.op_timeout};
    if (role_ != Role::tries) options.wait = dice_.up_to(3 * config_.ttl);
    const std::int64_t known = arena_[Arena::highest_fence];
    journal_.ask(config_.key);
    timed("acquire", time_to_acquire(options.wait), [&] { return client_.try_acquire<Lease>(config_.key, options); })
        .match([&](Lease lease) { hold(std::move(lease), known); }, [&](const Busy&) { refused(ContestState::busy); },
               [&](const Unknown&) { unknown(); }, [&](const Unavailable& why) { unavailable(why); });
  }

  void take_an_async_turn() {
    testing_support::AsyncCaller caller(client_);
    const LeaseOptions options{
        .ttl = config_.ttl, .wait = dice_.up_to(3 * config_.ttl), .op_timeout = config_.op_timeout};
    const std::int64_t known = arena_[Arena::highest_fence];
    std::optional<AsyncResult> result;
    std::stop_source stop;
    journal_.ask(config_.key);
    caller.leases->try_acquire(config_.key, options, stop.get_token(), testing_support::into(result));
    if (dice_.one_in(4)) {
      caller.loop.has_work(dice_.up_to(Millis(30)));
      if (dice_.one_in(2)) return journal_.note(Journal::unclear);  // drops the loop, and any grant in it
      stop.request_stop();
    }
    timed("asynchronous acquire", time_to_acquire(options.wait), [&] { return caller.loop.await(result); })
        .match(
            [&](AsyncGuard guard) {
              AsyncHolding holding(std::move(guard), caller);
              late_ = on_grant(holding, holding.fencing_token(), known);
              hold_and_release(holding, *late_);
            },
            [&](const Busy&) { refused(ContestState::busy); }, [&](const Unknown&) { unknown(); },
            [&](const Unavailable& why) { unavailable(why); });
  }

  // Returns how long an acquire may take. A single try ends within its op_timeout. When a wait is over, a request may
  // still be in flight. A last request follows it, and may have to be withdrawn. On a slow network, each of the three
  // can take an op_timeout.
  Millis time_to_acquire(std::chrono::duration<double, std::milli> wait) const {
    if (wait == Millis(0)) return config_.op_timeout;
    return std::chrono::ceil<Millis>(wait) + 3 * config_.op_timeout;
  }

  void unknown() {
    journal_.note(Journal::unclear);
    arena_.state.add(ContestState::unknown);
  }

  void unavailable(const Unavailable& why) {
    if (why.error.code == Errc::unsupported) {
      ++arena_[Arena::unsupported_errors];
      fmt::print(stderr, "{}: {}\n", config_.key, why.error.detail);
    }
    refused(ContestState::unavailable);
  }

  void refused(ContestState::Count why) {
    journal_.note(Journal::refused);
    arena_.state.add(why);
    std::this_thread::sleep_for(dice_.up_to(Millis(10)));
  }

  // Returns the part of `excess` that the library is responsible for. It subtracts the time for which this process
  // could not run, because the machine was busy or a fault had paused the process. `before` is delay_.total() at the
  // start of the measurement. The delay is subtracted twice, since a busy machine delays this thread as well as the one
  // that measures the delay.
  Millis without_machine_delay(LeaseClock::duration excess, LeaseClock::duration before) {
    const auto rest = [&] { return duration_cast<Millis>(excess - 2 * (delay_.total() - before)); };
    // The thread that measures the delay may wake later than this one.
    eventually([&] { return rest() <= Millis(5); }, Millis(100));
    return rest();
  }

  // Runs `call` and returns its result. Records by how much the call exceeded `limit`, and counts it as late if that is
  // more than tolerated_delay.
  template <class Call>
  std::invoke_result_t<Call> timed(const char* what, Millis limit, Call call) {
    const auto before = delay_.total();
    const Stopwatch watch;
    auto result = call();
    const Millis late = without_machine_delay(watch.elapsed() - limit, before);
    arena_.state.record_excess(late);
    if (late > tolerated_delay) {
      ++arena_[Arena::late];
      fmt::print(stderr, "{}: {} was to end after {} ms and took {} ms more\n", config_.key, what, limit.count(),
                 late.count());
    }
    return result;
  }

  static std::uint64_t fence_of(const Lease& lease) { return to_integer(*lease.fencing_token()); }

  template <class Holding>
  Write on_grant(const Holding& holding, FencingToken fence, std::int64_t known) {
    const auto number = static_cast<std::int64_t>(to_integer(fence));
    arena_.state.still_inside(id_, holding.deadline());
    journal_.note(Journal::granted, holding.deadline(), config_.key, to_integer(fence));
    if (number <= known - std::chrono::microseconds(config_.fence_error).count()) ++arena_[Arena::stale_fences];
    arena_.raise(Arena::highest_fence, number);
    return {holding.token().str(), fence};
  }

  // Uses a granted lease, either directly or through a guard, depending on the role. `known` is the highest fence that
  // any client had received before this lease was requested.
  void hold(Lease lease, std::int64_t known) {
    const Write mine = on_grant(lease, *lease.fencing_token(), known);
    if (role_ != Role::guard) {
      hold_and_release(lease, mine);
    } else {
      const Deadline deadline = lease.deadline();
      try {
        if (dice_.one_in(2)) {
          LeaseGuard guard(client_, std::move(lease));
          hold_and_release(guard, mine);
        } else {
          QueuedHolding guard(client_, std::move(lease),
                              {.ttl = config_.ttl, .op_timeout = config_.op_timeout, .await_release = false});
          hold_and_release(guard, mine);
        }
      } catch (const LeaseLost&) {  // the lease expired before the guard was made, because this process was paused
        if (LeaseClock::now() < deadline) throw;
        journal_.note(Journal::lost, deadline);
        arena_.state.leave(id_);
        ++arena_[Arena::lost];
      }
    }
    late_ = mine;
  }

  // Holds the lease for a random time, writes under it, and releases it. If another contender holds the lease at the
  // same time, this counts one overlap.
  template <class Holding>
  void hold_and_release(Holding& holding, const Write& mine) {
    ContestState& state = arena_.state;
    // Most holds are short. A few last long enough for the lease to be renewed, or lost.
    const Deadline end = deadline_in(dice_.up_to(dice_.one_in(12) ? config_.ttl : Millis(3)));
    bool met = false;
    const auto look = [&] {
      state.still_inside(id_, holding.deadline());
      if (!holding.held()) return false;
      if (!met && state.overlaps_another(id_)) {
        met = true;
        state.add(ContestState::overlaps);
      }
      return true;
    };
    const bool was_held = look();
    if (was_held) write(holding, mine);
    std::optional<Counter::Update> update = counter_.prepare(holding);
    while (look() && LeaseClock::now() < end) {
      if constexpr (std::is_same_v<Holding, Lease>) {
        if (holding.remaining() < config_.ttl / 2) renew(holding, mine.fence);
      }
      std::this_thread::sleep_for(look_around);
    }
    if constexpr (!std::is_same_v<Holding, Lease>) {
      if (!holding.held()) await_signal(holding);
    }
    // The update is sent whether or not the lease is still held, and sometimes only after the release.
    if (dice_.one_in(8)) {
      late_update_ = std::move(update);
    } else if (update) {
      update_counter(*update);
    }
    release(holding);
    if (was_held) state.add_done(id_);
    if (const auto loss = holding.loss()) {
      ++arena_[Arena::lost];
      if (*loss != LossCause::deadline) state.add(ContestState::lost_early);
    }
  }

  template <class Holding>
  void release(Holding& holding) {
    const Deadline now = LeaseClock::now();
    const bool held = holding.held();
    journal_.note(held ? Journal::releases : Journal::lost, held ? now : std::min(now, holding.deadline()));
    arena_.state.leave(id_);
    const ReleaseOutcome outcome = timed("release", config_.op_timeout, [&] { return holding.release(); });
    if (held) journal_.note(outcome == ReleaseOutcome::released ? Journal::released : Journal::unclear);
  }

  void renew(Lease& lease, FencingToken fence) {
    const std::int64_t newest = arena_[Arena::highest_fence];
    const RenewOutcome outcome = timed("renew", config_.op_timeout, [&] { return lease.renew(); });
    const bool newer = newest > static_cast<std::int64_t>(to_integer(fence));
    if (newer && outcome == RenewOutcome::renewed) {
      ++arena_[Arena::revived];
      fmt::print(stderr, "{}: fence {} was renewed after {} had been granted\n", config_.key, to_integer(fence),
                 newest);
    }
  }

  void await_signal(const Guard& guard) {
    const auto before = delay_.total();
    const Stopwatch watch;
    const std::stop_token stop_token = guard.stop_token();
    eventually([&] { return stop_token.stop_requested(); });
    const Millis late = without_machine_delay(watch.elapsed(), before);
    arena_.raise(Arena::latest_signal, late.count());
    if (late > tolerated_delay) ++arena_[Arena::late];
  }

  bool accepted(const Write& write) {
    const auto reply = fenced_set(resource_client_, config_.resource, write.token, write.fence);
    return reply.has_value();
  }

  template <class Holding>
  void write(const Holding& holding, const Write& mine) {
    const auto reply = fenced_set(resource_client_, config_.resource, mine.token, mine.fence);
    if (reply.has_value()) {
      arena_.raise(Arena::highest_written, static_cast<std::int64_t>(to_integer(mine.fence)));
    } else if (reply.error().code == Errc::lost) {
      arena_.state.add(holding.held() ? ContestState::refused_in_time : ContestState::refused_late);
    }
  }

  void update_counter(const Counter::Update& update) {
    switch (counter_.write(update)) {
      case Counter::Outcome::accepted: ++arena_[Arena::updates]; break;
      case Counter::Outcome::refused: ++arena_[Arena::refused_updates]; break;
      case Counter::Outcome::overwrote: ++arena_[Arena::lost_updates]; break;
      case Counter::Outcome::failed: break;
    }
  }

  // Repeats the write of this contender's previous lease, as if it had been delayed in the network. It does so only if
  // a higher fence has been written since, so the resource server must refuse the write.
  void write_late() {
    if (!late_ || arena_[Arena::highest_written] <= static_cast<std::int64_t>(to_integer(late_->fence))) return;
    if (accepted(*late_)) {
      ++arena_[Arena::stale_writes];
    } else {
      arena_.state.add(ContestState::refused_late);
    }
  }

  Arena& arena_;
  const ContestConfig& config_;
  const Role role_;
  const int id_;
  Dice dice_;
  Journal journal_;
  Client& client_;
  Client& resource_client_;
  const MachineDelay& delay_;
  std::optional<Write> late_;
  Counter counter_;
  std::optional<Counter::Update> late_update_;
};

void run_players(const std::string& url, Arena& arena, int id, unsigned seed) {
  const ContestConfig& config = arena.config;
  Process process{Client(url, {.quarantine = config.quarantine, .acks = config.acks}), Client(config.resource_url)};
  std::vector<std::jthread> threads;
  if (id == Arena::threaded_id) {
    for (auto other = static_cast<unsigned>(arena.processes); other < arena.roles.size(); ++other) {
      threads.emplace_back([&, other](const std::stop_token& stop) {
        Player player(process, arena, static_cast<int>(other), seed * ContestState::max_contenders + other);
        while (!stop.stop_requested()) player.step();
      });
    }
  }
  Player(process, arena, id, seed).run();
  for (std::jthread& thread : threads) thread.request_stop();
}

}  // namespace

void run_client(const std::string& url, const std::string& server, Arena& arena, int id, unsigned seed) {
  // Close the descriptors inherited from the parent. Otherwise a connection that the parent closes would stay open.
  for (int fd = 3; fd < 1'024; ++fd) ::close(fd);
  const Role role = arena.roles.at(static_cast<std::size_t>(id));
  if (role == Role::tool) return run_the_tool(url, arena, id, seed);
  if (role != Role::plain) return run_players(url, arena, id, seed);
  // hiredis does not suppress SIGPIPE. The other roles leave the signal enabled, because redlease must not raise it.
  std::signal(SIGPIPE, SIG_IGN);
  while (arena.state.count(ContestState::stop_requested) == 0) {
    try {
      contend_in_plain_redis(server, arena.config, arena.state, id);
    } catch (const std::runtime_error&) {
      std::this_thread::sleep_for(Millis(10));  // the server is down, or refuses commands
    }
  }
}

}  // namespace redlease::inline v0
