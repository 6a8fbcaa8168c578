#include <fmt/format.h>

#include <cstddef>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "../../base/address_text.hpp"
#include "../../base/fence_retention.hpp"
#include "../../wire/credential_cache.hpp"
#include "../engine.hpp"
#include "quorum_backend.hpp"
#include "redlease/store/quorum_store.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

std::vector<Endpoint> checked(std::vector<Endpoint> servers) {
  const auto refuse = [](std::string_view what) {
    throw std::invalid_argument(fmt::format("redlease: a quorum {}", what));
  };
  if (servers.size() < 3) {
    refuse(
        fmt::format("needs at least 3 servers, and this names {}: with fewer it does not outlast the failure of one (a "
                    "comma ends a URL only before a scheme such as redis://)",
                    servers.size()));
  }
  if (servers.size() > max_nodes) refuse("has at most 15 servers");
  if (servers.size() % 2 == 0) {
    refuse(
        fmt::format("needs an odd number of servers, and this names {}: the last one makes it slower and outlasts no "
                    "further failure",
                    servers.size()));
  }
  for (std::size_t i = 0; i < servers.size(); ++i) {
    servers[i] = with_display(std::move(servers[i]));
    if (!servers[i].sentinels.empty() || !servers[i].cluster.empty()) {
      refuse(fmt::format("cannot use {}, since a failover there may forget leases", servers[i].display));
    }
    for (std::size_t j = 0; j < i; ++j) {
      if (servers[i].display == servers[j].display) refuse(fmt::format("names {} twice", servers[i].display));
    }
  }
  return servers;
}

StoreSetup quorum_setup(std::vector<Endpoint> servers, Millis quarantine, std::shared_ptr<Observer> observer,
                        const NodeConfig& config) {
  std::string name;
  for (Endpoint& server : servers) {
    server = with_credential_cache(std::move(server));
    name += (name.empty() ? "quorum:" : ",") + server.display;
  }
  const auto set_up = [servers, quarantine, config, name](Engine& engine) {
    const auto quorum = std::make_shared<Quorum>(servers, quarantine);
    engine.calls = std::make_unique<QuorumBackend>(engine.call_loop, quorum, config, name);
    engine.renewals = std::make_unique<QuorumBackend>(engine.renewal_loop, quorum, config.for_renewals(), name);
  };
  return {name, std::move(observer), set_up};
}

}  // namespace

QuorumStore::QuorumStore(std::vector<Endpoint> servers, Millis quarantine, std::size_t max_connections,
                         std::shared_ptr<Observer> observer, const Clock& clock, Millis fence_retention)
    : ServerStore(quorum_setup(checked(std::move(servers)), quarantine, std::move(observer),
                               {.clock = &clock,
                                .retention = checked_retention(fence_retention),
                                .link = {.max_connections = max_connections}})) {}

std::vector<Result<LeaseInfo>> QuorumStore::inspect_each(std::string_view key, const Limits& limits) {
  auto& backend = static_cast<QuorumBackend&>(*engine()->calls);
  return backend.loop().run([&] { return backend.inspect_each(key, limits, VoteCount::Until::all); }).each;
}

}  // namespace redlease::inline v0
