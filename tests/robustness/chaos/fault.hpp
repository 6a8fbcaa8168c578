#pragma once
// Declares the faults that a chaos run injects into servers, their clocks, and the network between servers and clients.
#include <functional>
#include <string>
#include <vector>

#include "framework/dice.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

/// One kind of fault. `strike` injects it, and returns when it is over. Its duration and other details are drawn from
/// the Dice.
struct Fault {
  std::string name;
  std::function<void(Dice&)> strike;
  /// Whether the fault hits a client process. During other faults, the campaign may also pause a client.
  bool of_a_client{false};
};

/// A fault that stays in effect while a second one is injected. `around` starts the fault, calls `second`, and ends the
/// fault.
struct BackgroundFault {
  std::string name;
  std::function<void(Dice&, const std::function<void()>& second)> around;
};

/// Returns a fault that delays all traffic through these proxies, including replication, by up to `max_delay` each way.
BackgroundFault slow_network(const std::vector<FaultProxy*>&, Millis max_delay);

std::vector<Fault> joined(std::vector<Fault>, const std::vector<Fault>&);

/// A function that chooses the servers which a fault hits.
using Victims = std::function<std::vector<RedisServer*>(Dice&)>;

/// Returns faults in which servers hang, run a busy script, pause or disconnect their clients, refuse connections or
/// commands, flush their scripts, or run out of memory. Each fault lasts for at most `longest`.
std::vector<Fault> faults_that_keep_data(const Victims&, Millis longest);

/// Returns faults in which servers lose their data without a restart, by FLUSHALL or by eviction.
std::vector<Fault> faults_that_lose_data(const Victims&);

/// Returns faults that set the servers' wall clocks back by at most `longest`, or make one clock run fast and then
/// slow. Afterwards the clocks agree again. `all` must return all servers, which must have been started while a
/// ServersWithOwnClocks existed.
std::vector<Fault> clock_faults(const Victims& all, Millis longest);

/// Returns a fault that sets all wall clocks forward. The requirements on `all` are those of clock_faults().
Fault clocks_set_forward(const Victims& all, Millis by);

/// Returns faults in which a proxy delays or withholds traffic, or cuts or refuses connections. Each fault lasts for at
/// most `longest`.
std::vector<Fault> network_faults(const std::function<FaultProxy&(Dice&)>&, Millis longest);

}  // namespace redlease::inline v0
