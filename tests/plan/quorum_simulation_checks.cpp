// What must hold in every simulation.
#include <algorithm>

#include "quorum_simulation.hpp"
#include "support/trace_line.hpp"

namespace redlease::testing_support {
using namespace std::chrono_literals;

void QuorumSimulation::check() {
  if (weather_ == QuorumWeather::clock_steps) return;  // only the fences are safe then
  const auto holds = [&](const Client& client) {
    return client.doing == Doing::holding && client.clock.read(now_) < client.deadline;
  };
  if (std::ranges::count_if(clients_, holds) > 1) broken("two hold at once");
  for (const Server& server : servers_) {
    const std::int64_t time = server.micros(now_);
    if (server.lease.holder(time) != 0 && server.lease.remaining(time) > ttl_) broken("a lease is longer than its ttl");
  }
}

// Of a lease that was just acquired.
void QuorumSimulation::check_fence(const Client& client) {
  if (std::ranges::find(fences_, client.fence) != fences_.end()) broken("a fence comes twice");
  if (client.fence <= client.earlier) broken("a fence is lower than one acquired before the attempt began");
  fences_.push_back(client.fence);
  highest_ = std::max(highest_, client.fence);
  if (weather_ == QuorumWeather::clock_steps) return;
  // With these bounds, fences grow even if all servers forget them.
  if (client.fence < fence_of_time(client.slowest_clock - 10'000)) broken("a fence is behind all clocks");
  const auto behind = [&](const Server& server) { return fence_of_time(server.micros(now_) + 10'000) < client.fence; };
  if (std::ranges::all_of(servers_, behind)) broken("a fence is ahead of all clocks");
}

// All clients have ended, and everything has arrived.
void QuorumSimulation::check_end() {
  for (const Server& server : servers_) {
    const bool left = server.lease.holder(server.micros(now_)) != 0;
    if (left && weather_ == QuorumWeather::calm) broken("a lease is left behind");
  }
}

void QuorumSimulation::broken(std::string what) {
  if (broken_.empty()) broken_ = std::move(what);
}

void QuorumSimulation::note(const char* who, std::uint64_t number, const char* what, std::uint64_t token) {
  if (trace_ == nullptr) return;
  trace_->push_back(trace_line(now_, std::string(who) + " " + std::to_string(number) + " ", what, token));
}

}  // namespace redlease::testing_support
