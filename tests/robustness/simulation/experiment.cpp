#include "experiment.hpp"

#include "fault.hpp"

namespace redlease::sim {
namespace {

using ExperimentKind = void (*)(const Experiment&);

ExperimentKind choose_kind(const Scenario& scenario) {
  std::vector<ExperimentKind> kinds{outage_under_load, overload, outage_with_waiters, guards_end_together, full_server};
  if (!scenario.is(Topology::quorum)) kinds.push_back(silent_subscriber);  // a quorum publishes no grants
  if (scenario.is(Topology::cluster)) kinds.push_back(migration_with_waiting_writer);
  return kinds[*scenario.experiment % kinds.size()];
}

Client make_client(World& world, const Process& process, ClientOptions options) {
  options.quarantine = world.scenario.quarantine;
  if (world.scenario.passwords)
    options.credentials = [&](const Endpoint&) { return Credentials{.password = world.provider.password}; };
  return Client(world.url(process), options);
}

std::jthread start_client(World& world, Process& process, std::function<void(const Worker&)> body) {
  return process.host.spawn([&world, &process, run = std::move(body)] {
    Client client = make_client(world, process, {});
    run({world, process, client, process.name});
  });
}

}  // namespace

std::jthread Experiment::start_rival(std::function<void(const Worker&)> body) const {
  return start_client(world, world.processes[1], std::move(body));
}

Client Experiment::new_client(Millis fence_retention) const {
  return make_client(world, process, {.fence_retention = fence_retention});
}

// The names are long, so that the requests are large and it takes fewer of them to overload a server.
std::string Experiment::new_name(std::size_t of_shard) const {
  while (true) {
    std::string key = fmt::format("billing:invoice:customer:{:016x}", dice().roll());
    if (world.servers.has_hosted(of_shard, key)) return key;
  }
}

std::vector<Node*> Experiment::servers() const {
  return world.scenario.is(Topology::quorum) ? world.nodes : std::vector{&world.servers.primary(shard)};
}

void Experiment::cause_outage(Duration duration) const {
  struct Outage {
    std::string_view description;
    void (*begin)(Node&), (*end)(Node&);
  };
  const Outage hang{"hang", [](Node& node) { node.host().pause(); }, [](Node& node) { node.host().resume(); }};
  const Outage crash{"are down", [](Node& node) { node.kill(); }, [](Node& node) { node.restart(Node::Data::kept); }};
  const Outage refusal{"refuse all connections",
                       [](Node& node) {
                         send(node, {"CONFIG", "SET", "maxclients", "0"});
                         send(node, {"CLIENT", "KILL", "SKIPME", "yes"});
                       },
                       [](Node& node) { send(node, {"CONFIG", "SET", "maxclients", "10000"}); }};
  const Outage outage = pick(std::array{hang, hang, crash, refusal});
  ++summary().faults;
  record_milestone(fmt::format("the servers {}", outage.description));
  std::ranges::for_each(servers(), [&](Node* node) { outage.begin(*node); });
  sleep_for(duration);
  std::ranges::for_each(servers(), [&](Node* node) { outage.end(*node); });
  record_milestone("the servers are back");
}

void run_experiment(World& world) {
  start_client(world, world.processes[0], [&](const Worker& worker) {
    // These experiments are so cheap that they run before whichever one was chosen.
    holds_beyond_retention({worker});
    busy_name_among_several({worker});
    if (world.scenario.is(Topology::cluster)) few_guards_end_together({worker});
    if (world.scenario.is(Topology::single)) hand_over_after_restart({worker});
    if (world.scenario.is(Topology::single)) standby_after_crash({worker});
    broken_lease({worker});
    if (!world.scenario.is(Topology::quorum)) frozen_waiter({worker});
    if (world.scenario.is(Topology::quorum)) {
      renewals_arrive_after_release({worker});
      loss_while_minority_is_down({worker});
    }
    choose_kind(world.scenario)({worker});
    record_milestone("the experiment is over");
    for (Node* const node : world.nodes) node->capacity = {};
    sleep_for(10s);  // lets withdrawals that are in backoff be retried
    world.checker.check_leftovers();
  }).join();
}

}  // namespace redlease::sim
