#pragma once
#include <deque>
#include <map>
#include <string>

#include "history.hpp"
#include "scenario.hpp"

namespace redlease::sim {

/// Checks that no link of a Client tries to connect more than ten times a second. The network does not show which link
/// makes an attempt, so the limit for a server is that of all links together.
class ConnectionRateCheck {
 public:
  explicit ConnectionRateCheck(const Scenario& scenario) {
    std::size_t links = 3;                            // calls, renewals and subscriptions
    if (scenario.acks > 0) links += 2UL * 8;          // WAIT blocks its connection, in each of the two loops
    if (scenario.is(Topology::cluster)) links += 2;   // each loop reads the slot map
    if (scenario.is(Topology::sentinel)) links += 1;  // each link asks the sentinels, and so does their watcher
    limit_ = links * 2 * 10;                          // an attempt connects again if its handshake was cut
  }

  void operator()(const Host& client, const std::string& address) {
    std::deque<Duration>& recent = attempts_[{client.pid(), address}];
    recent.push_back(now());
    while (recent.front() < now() - 990ms) recent.pop_front();  // a fast clock has a shorter second
    if (recent.size() > limit_)
      report_violation("connections", address, fmt::format("got over {} attempts a second from {}", limit_, client.ip));
  }

 private:
  std::size_t limit_;
  std::map<std::pair<int, std::string>, std::deque<Duration>> attempts_;
};

}  // namespace redlease::sim
