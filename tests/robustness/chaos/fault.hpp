#pragma once
// Harm that is done on purpose to servers, and to what lies between them and their clients.
#include <functional>
#include <string>
#include <vector>

#include "framework/dice.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

/// Harm that ends when `strike` returns. The dice decide its length and its other details.
struct Fault {
  std::string name;
  std::function<void(Dice&)> strike;
  bool of_a_client{false};  ///< if not, a client may be stopped at the same time
};

/// A fault that lasts while a second one strikes.
struct BackgroundFault {
  std::string name;
  std::function<void(Dice&, const std::function<void()>& second)> around;
};

/// Delays all that passes these proxies, replication included, by at most `max_delay` each way.
BackgroundFault slow_network(const std::vector<FaultProxy*>&, Millis max_delay);

std::vector<Fault> joined(std::vector<Fault>, const std::vector<Fault>&);

/// The servers that the next fault is for.
using Victims = std::function<std::vector<RedisServer*>(Dice&)>;

/// Servers that hang, are busy, pause clients, cut them off, refuse connections or commands, forget scripts, or have no
/// memory left; for so long at most.
std::vector<Fault> faults_that_keep_data(const Victims&, Millis longest);

/// Servers that lose their data without a restart.
std::vector<Fault> faults_that_lose_data(const Victims&);

/// Wall clocks that are set back by at most `longest`, or run fast and then slow. Afterwards they agree again. `all`
/// must name all servers, and they must have been started while a ServersWithOwnClocks existed.
std::vector<Fault> clock_faults(const Victims& all, Millis longest);

/// The same for wall clocks that are set forward.
Fault clocks_set_forward(const Victims& all, Millis by);

/// A network that is slow, cuts, withholds, or is not there; for so long at most.
std::vector<Fault> network_faults(const std::function<FaultProxy&(Dice&)>&, Millis longest);

}  // namespace redlease::inline v0
