#pragma once
// Puts the servers of a quorum at a distance from each other, and lets the Clients beside them race for a lease.
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/quorum_servers.hpp"

namespace redlease::testing_support {

// A quorum in which each server has a site of its own. The sites are numbered like their servers.
class Sites {
 public:
  using RoundTrips = std::function<Millis(std::size_t from, std::size_t to)>;

  Sites(std::size_t count, RoundTrips round_trips) : servers(count), round_trips_(std::move(round_trips)) {}
  // Gives any two sites the same round trip.
  Sites(std::size_t count, Millis round_trip) : Sites(count, [=](std::size_t, std::size_t) { return round_trip; }) {}

  // Returns a Client that is beside this server, and has not connected yet.
  Client new_client_at(std::size_t site) {
    std::vector<std::string> urls;
    for (std::size_t i = 0; i < servers.size(); ++i)
      urls.push_back(i == site ? servers[i].url() : route(site, i).url());
    return Client(quorum_url(urls), without_quarantine());
  }
  // Returns a connected Client that is beside this server.
  Client client_at(std::size_t site) {
    Client client = new_client_at(site);
    (void)acquire_lease(client, "loads the scripts");
    std::this_thread::sleep_for(1s);
    return client;
  }
  // Returns the network between the Clients at one site and the server at another.
  FaultProxy& route(std::size_t from, std::size_t to) {
    const auto [entry, is_new] = routes_.try_emplace({from, to}, servers[to].url());
    if (is_new) entry->second.delay(round_trips_(from, to) / 2);
    return entry->second;
  }
  void take_down(std::size_t site) {
    servers[site].kill();
    for (std::size_t from = 0; from < servers.size(); ++from) route(from, site).refuse();
  }
  // Gives the lease "job" to somebody at the second and the third server.
  void hold_job() {
    for (const std::size_t site : {1U, 2U}) RawClient(servers[site].url()).set("job", "a holder");
  }

  QuorumServers servers;

 private:
  const RoundTrips round_trips_;
  std::map<std::pair<std::size_t, std::size_t>, FaultProxy> routes_;
};

struct RaceResult {
  int winners{0};
  int unknown{0};  // how many Clients have got the outcome `unknown`
};

// Lets each Client ask for its name or Target at the same moment. No lease is released before all have a result.
template <class Holder, class Wanted>
RaceResult race_for_each(const std::vector<Client>& clients, const std::vector<Wanted>& wanted,
                         const LeaseOptions& options) {
  std::vector<std::optional<BasicAcquireResult<Holder>>> results(clients.size());
  std::vector<std::jthread> threads;
  for (std::size_t i = 0; i < clients.size(); ++i)
    threads.emplace_back([&, i] { results[i].emplace(clients[i].try_acquire<Holder>(wanted[i], options)); });
  threads.clear();
  RaceResult total;
  for (const auto& result : results) {
    if (result->outcome() == AcquireOutcome::acquired) ++total.winners;
    if (result->outcome() == AcquireOutcome::unknown) ++total.unknown;
  }
  return total;
}

// Lets all Clients ask for the same name.
inline RaceResult race(const std::vector<Client>& clients, const LeaseKey& name, const LeaseOptions& options = {}) {
  return race_for_each<Lease>(clients, std::vector(clients.size(), name), options);
}

}  // namespace redlease::testing_support
