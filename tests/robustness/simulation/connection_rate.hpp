#pragma once
#include <deque>
#include <map>
#include <string>

#include "history.hpp"
#include "scenario.hpp"

namespace redlease::sim {

/// Checks that no Link of a Client tries to connect more than ten times a second. The simulated network cannot tell
/// which Link makes an attempt, so the check applies the sum of the limits of all Links to each server address.
class ConnectionRateCheck {
 public:
  explicit ConnectionRateCheck(const Scenario& scenario) {
    std::size_t links = 3;                            // one each for calls, renewals and subscriptions
    if (scenario.acks > 0) links += 2UL * 8;          // WAIT blocks a connection, so each loop may have eight more
    if (scenario.is(Topology::cluster)) links += 2;   // each loop reads the slot map
    if (scenario.is(Topology::sentinel)) links += 1;  // the watcher of the sentinels has its own link
    limit_ = links * 2 * 10;                          // each attempt may connect twice, if its handshake is cut
  }

  void operator()(const Host& client, const std::string& address) {
    std::deque<Duration>& recent = attempts_[{client.pid(), address}];
    recent.push_back(now());
    // The window is a little less than a second, because the client's clock may run fast.
    while (recent.front() < now() - 990ms) recent.pop_front();
    if (recent.size() > limit_)
      report_violation("connections", address, fmt::format("got over {} attempts a second from {}", limit_, client.ip));
  }

 private:
  std::size_t limit_;
  std::map<std::pair<int, std::string>, std::deque<Duration>> attempts_;
};

}  // namespace redlease::sim
