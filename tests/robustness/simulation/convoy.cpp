// Measures how fast a lease is handed from one waiter to the next, once before the faults and once after them. See
// Convoy in world.hpp.
#include "history.hpp"
#include "redlease/client.hpp"
#include "worker.hpp"

namespace redlease::sim {
namespace {

// Waits for the convoy's lease, and holds it until the convoy moves. Returns false if the worker did not get the lease
// or lost it, and so has to queue again.
bool take_turn(const Worker& worker, const std::stop_token& exit) {
  Convoy& convoy = worker.world.convoy;
  const Call call = worker.begin("convoy");
  const LeaseOptions options{.ttl = 3s, .wait = forever, .label = worker.name};
  try {
    const LeaseGuard guard(worker.client, call.key, options, exit);
    const Checker::Holder holder(worker.world.checker, call, options, guard);
    // A waiter that has missed two reservations polls for the rest of its wait, with pauses of up to 250 ms.
    const Duration poll = worker.world.checker.has_missed_two_turns(call, guard.token().str()) ? 250ms : 0ms;
    if (convoy.released_at > 0s)
      convoy.slowest_hand_over = std::max(convoy.slowest_hand_over, now() - convoy.released_at - poll);
    while (!convoy.moving && guard.held() && !worker.process.exiting) sleep_for(50ms);
    if (!convoy.moving || !guard.held()) return false;
    convoy.waiting.erase(worker.name);
    convoy.released_at = now();
    return true;
  } catch (const AcquireError& error) {
    call.record(error.what());
    return false;
  }
}

}  // namespace

void join_convoys(const Worker& worker, const std::stop_token& exit) {
  Convoy& convoy = worker.world.convoy;
  for (int round = convoy.round; round < 2 && !worker.process.exiting; ++round) {
    sleep_for(dice().up_to(300ms));
    convoy.waiting.insert(worker.name);
    while (!worker.process.exiting && !take_turn(worker, exit)) sleep_for(50ms);
    convoy.waiting.erase(worker.name);
    while (convoy.round == round && !worker.process.exiting) sleep_for(50ms);
  }
}

Duration run_convoy(World& world) {
  Convoy& convoy = world.convoy;
  convoy.moving = true;
  for (const Duration limit = now() + 10s; !convoy.waiting.empty(); sleep_for(10ms)) {
    if (now() > limit) report_violation("recovery", "convoy", "never reached " + *convoy.waiting.begin());
  }
  return std::exchange(convoy, {.round = convoy.round + 1}).slowest_hand_over;
}

}  // namespace redlease::sim
