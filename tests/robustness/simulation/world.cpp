#include "world.hpp"

#include "connection_rate.hpp"
#include "framework/sim/kernel/network.hpp"
#include "history.hpp"

namespace redlease::sim {
namespace {

Deployment::Options deployment_of(const Scenario& scenario) {
  Deployment::Options options{scenario.topology, scenario.size, scenario.replicas};
  if (scenario.passwords) options.config.emplace_back("requirepass secret");
  return options;
}

void note_contact(World& world, std::string_view client, std::string_view command, std::string_view reply) {
  using Contact = Process::Contact;
  const bool is_script = command.starts_with("EVAL"), is_slot_map = command == "CLUSTER" && reply.starts_with('*');
  const auto is_new = [](const Process& process) { return process.contact != Contact::ran_script; };
  if ((!is_script && !is_slot_map) || std::ranges::none_of(world.processes, is_new)) return;
  if (Process* const process = world.process_at(client))
    process->contact = std::max(process->contact, is_script ? Contact::ran_script : Contact::was_sent_slot_map);
}

void run_phases(World& world) {
  if (!world.scenario.durable) sleep_for(world.scenario.quarantine + 2s);
  for (Process& process : world.processes) start_process(world, process);
  sleep_for(600ms);
  while (!world.rivals.empty()) sleep_for(100ms);
  // A hand-over may cost one retry, if an idle connection turns out to be dead. A quorum gets more time, because
  // competing clients may split the votes and then have to back off.
  const Duration tolerance = (world.scenario.is(Topology::quorum) ? 100ms : 20ms) + 40 * world.scenario.latency;
  const Duration before = run_convoy(world);
  if (before > tolerance)
    report_violation("progress", "convoy", fmt::format("needed {} for a hand-over", in_millis(before)));

  record_milestone(fmt::format("faults begin; the slowest hand-over took {}", in_millis(before)));
  world.phase = World::Phase::faults;
  // One run in ten has no faults. Such a run is the strictest, because nothing excuses a failure.
  one_in(10) ? sleep_for(6s) : inject_faults(world);
  record_milestone("all faults are healed");
  world.phase = World::Phase::settling;
  while (world.checker.availability.applies_since(now())) sleep_for(100ms);

  record_milestone("service must be as before");
  world.phase = World::Phase::recovery;
  if (const Duration after = run_convoy(world); after > before + tolerance)
    report_violation("recovery", "convoy", fmt::format("needed {} for a hand-over", in_millis(after)));

  sleep_for(8s);  // lets the last calls end, and withdrawals that are in backoff be retried
  world.checker.check_leftovers();
  world.data.check_final_logs();
  for (Process& process : world.processes) process.exiting = true;
  for (Process& process : world.processes) {
    process.thread.join();
    if (!connections(process.host).empty())
      report_violation("leftover", process.name, "has a connection after its Client");
  }
}

}  // namespace

World::World(Topology topology, bool renew_intervals)
    : scenario{topology, renew_intervals}, servers(deployment_of(scenario)) {
  const Scenario& s = scenario;
  record_milestone(fmt::format(
      "{}: {} servers, {} clients, latency {}, acks {}, durable {}, lossy {}, host names {}, passwords {}, drift {}",
      topology_names[static_cast<std::size_t>(topology)], servers.nodes().size(), s.clients, in_millis(s.latency),
      s.acks, s.durable, s.lossy, s.host_names, s.passwords, s.drift));
  // These clock rates differ from each other by less than ClientOptions::drift allows.
  const auto random_rate = [] { return 0.996 + 0.001 * static_cast<double>(dice().one_of(9)); };
  for (Node& node : servers.nodes()) nodes.push_back(&node);
  for (Node& node : servers.sentinels()) nodes.push_back(&node);
  for (Node* const node : nodes) {
    observe(*node, [this](std::string_view client, auto words, std::string_view reply) {
      if (!scenario.is(Topology::cluster)) return;
      note_contact(*this, client, words[0], reply);
    });
    if (s.drift && (s.lossy || !s.is_replicated())) node->host().set_clock_rate(random_rate());
  }
  for (std::size_t i = 1; i <= s.clients; ++i) {
    Host& host = Host::add(fmt::format("10.0.2.{}", i));
    host.latency = host.jitter = s.latency / 2;
    if (one_in(4)) host.short_io_percent = 30;
    if (s.drift) host.set_clock_rate(random_rate());
    processes.push_back({{host}, fmt::format("client{}", i)});
  }
  observe_connects(ConnectionRateCheck(s));
}

void World::observe(Node& node, Redis::Observer on_command) {
  node.on_changes = [this, &node](const Changes& changes) {
    checker.on_changes(node, changes);
    data.on_changes(node, changes);
  };
  node.observer = [this, &node, also = std::move(on_command)](std::string_view client, auto words,
                                                              std::string_view reply) {
    record_command(node.host().ip, client, words, reply);
    data.on_command(words);
    also(client, words, reply);
  };
}

Process* World::process_at(std::string_view address) {
  for (Process& process : processes) {
    if (!address.starts_with(process.host.ip)) continue;
    for (const auto& socket : connections(process.host)) {
      if (socket->address() == address) return &process;
    }
  }
  return nullptr;
}

// Returns the URL for this process's Client. Each process gets its own host names, because all simulated processes live
// in one real process, and so share the library's cache of host name lookups.
std::string World::url(const Process& process) {
  const auto host_of = [&](const Node& node) {
    if (!scenario.host_names) return node.host().ip;
    host_names.push_back(fmt::format("host{}.{}", host_names.size(), process.name));
    dns(host_names.back()).ip = node.host().ip;
    return host_names.back();
  };
  if (scenario.is(Topology::sentinel)) {
    if (!scenario.host_names) return servers.urls().front();
    const std::string name = host_of(servers.sentinels().front());
    for (std::size_t i = 1; i < scenario.size; ++i) dns(name).more_ips.push_back(servers.sentinels()[i].host().ip);
    return fmt::format("redis+sentinel://{}/mymaster", name);
  }
  const bool cluster = scenario.is(Topology::cluster);
  std::string text = cluster ? "redis+cluster://" : scenario.is(Topology::quorum) ? "quorum:" : "";
  for (std::size_t shard = 0; shard < servers.shards(); ++shard)
    text += fmt::format("{}{}{}", shard == 0 ? "" : ",", cluster ? "" : "redis://", host_of(servers.primary(shard)));
  return text;
}

std::string World::shared_key() const { return fmt::format("job:{}", dice().one_of(scenario.keys)); }
std::string World::order_key() { return fmt::format("order:{:04}", now() / 200ms); }

void simulate(Topology topology, std::uint64_t seed) {
  start({.seed = seed * topology_names.size() + static_cast<std::size_t>(topology),
         .preempt_one_in = seed % 3 == 0 ? 4U : 64U,
         .max_preemption = seed % 2 == 0 ? 0us : 30us,
         .time_limit = 5min,
         .on_stuck = [](const std::string& report) { report_violation("progress", "", report); }});
  // The World is never destroyed, because detached threads of the library outlive the run.
  static World& world = *new World(topology, /*renew_intervals=*/seed % 5 == 1);
  world.scenario.experiment ? run_experiment(world) : run_phases(world);
}

}  // namespace redlease::sim
