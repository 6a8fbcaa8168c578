// Schedules the faults of a run, and defines the faults that affect the network or a client.
#include "fault.hpp"

namespace redlease::sim {
namespace {

constexpr Duration keepalive_timeout = 65s;

void delay_packets(Fault& fault) {
  Host& host = fault.any_host();
  const Duration delay = between(100us, 500ms);
  Duration& setting = one_in(2) ? host.latency : host.jitter;
  fault.strike_network(fmt::format("{} delays packets by up to {}", host.ip, in_millis(delay)));
  setting += delay;
  fault.sleep_for_duration();
  setting -= delay;
  fault.recovery += 2 * delay;
}

// Returns either end of a random connection of this host, or null if the host has none.
std::shared_ptr<Socket> any_socket(const Host& host) {
  const auto sockets = connections(host);
  if (sockets.empty()) return nullptr;
  return one_in(2) ? pick(sockets) : pick(sockets)->peer();
}

void cut_connections(Fault& fault) {
  const Host& host = fault.any_host();
  fault.strike_network(fmt::format("connections of {} are cut at random bytes", host.ip));
  std::vector<std::shared_ptr<Socket>> doomed;
  for (const Duration end = now() + fault.duration; now() < end; sleep_for(between(50us, 200ms))) {
    const auto socket = any_socket(host);
    if (!socket) continue;
    const std::size_t bytes = dice().one_of(one_in(2) ? 40 : 600);
    socket->cut(one_in(2) ? Socket::Cut::close : Socket::Cut::reset, bytes);
    doomed.push_back(socket);
  }
  for (const auto& socket : doomed) socket->cut(Socket::Cut::reset);
}

void silence_connection(Fault& fault) {
  const auto socket = any_socket(fault.any_client());
  if (!socket) return;
  fault.strike_network(fmt::format("{} to {} becomes half-open", socket->address(), socket->peer_address()));
  socket->cut(Socket::Cut::silence, dice().one_of(400));
  fault.sleep_for_duration();
  socket->cut(Socket::Cut::silence);
  // An idle subscriber notices a dead connection only through TCP keepalive, or when it has missed a grant, which makes
  // one hand-over slow. The experiment silent_subscriber() checks that later hand-overs are fast again.
  fault.recovery = keepalive_timeout;
}

// Stalls single connections, so that requests on different connections overtake each other.
void stall_connections(Fault& fault) {
  const Host& host = fault.any_host();
  fault.strike_network(fmt::format("connections of {} stall", host.ip));
  for (const Duration end = now() + fault.duration; now() < end; sleep_for(between(1ms, 200ms))) {
    if (const auto socket = any_socket(host)) socket->stall(std::min(between(10ms, 2s), end - now()));
  }
}

// Simulates what follows an outage. The kernel has backed off on the open connections, and retransmits their requests
// only after seconds, even if the client has closed them. New connections work at once.
//
// Few requests are writes of data, so the fault waits a while for one of those.
void retransmit_late(Fault& fault) {
  constexpr Duration max_backoff = 4s;
  Process& process = pick(fault.world.processes);
  if (!fault.claim(&process.before_next_write)) return;
  fault.strike_network(process.name + " retransmits late on its open connections");
  process.before_next_write = [&] {
    for (const auto& socket : connections(process.host)) socket->stall(between(1s, max_backoff));
  };
  sleep_for(2s);
  if (const auto stall = std::exchange(process.before_next_write, nullptr)) stall();
  sleep_for(max_backoff);
}

// Simulates a program that writes its log to a connection's file descriptor by mistake. The server replies to the stray
// line, which shifts all later replies by one. Hosts with short writes are skipped, because there the line could land
// in the middle of a request and change it.
void write_stray_lines(Fault& fault) {
  const Host& host = fault.any_client();
  if (host.short_io_percent > 0) return;
  fault.strike_replies(host.ip + " writes stray lines to its connections");
  for (const Duration end = now() + fault.duration; now() < end; sleep_for(between(100us, 100ms))) {
    if (const auto sockets = connections(host); !sockets.empty()) pick(sockets)->send("next job\n");
  }
}

void partition_network(Fault& fault) {
  const Host& host = fault.any_host();
  const bool outbound = !one_in(4), inbound = !outbound || !one_in(4), total = one_in(2);
  std::vector<std::pair<const Host*, const Host*>> routes;
  std::string others;
  const auto cut_off = [&](const Host& other) {
    if (&other == &host || (!total && one_in(2))) return;
    if (outbound) routes.emplace_back(&host, &other);
    if (inbound) routes.emplace_back(&other, &host);
    others += ' ' + other.ip;
  };
  for (const Process& process : fault.world.processes) cut_off(process.host);
  for (const Node* const node : fault.world.nodes) cut_off(node->host());
  fault.strike_network(
      fmt::format("partition {} {}-{}{}", host.ip, inbound ? "<" : "", outbound ? ">" : "", total ? " all" : others));
  for (const auto& [from, to] : routes) block(*from, *to);
  fault.sleep_for_duration();
  for (const auto& [from, to] : routes) unblock(*from, *to);
}

void disturb_dns(Fault& fault) {
  if (!fault.claim(&fault.world.host_names)) return;
  const auto set = [&](Duration delay, bool fails) {
    for (const std::string& name : fault.world.host_names) dns(name).delay = delay, dns(name).fails = fails;
  };
  const Duration delay = between(1ms, 5s);
  const bool fails = one_in(3);
  fault.strike_network(fmt::format("DNS {} after {}", fails ? "fails" : "answers", in_millis(delay)));
  set(delay, fails);
  fault.sleep_for_duration();
  set(0s, false);
  sleep_for(delay);
}

void disturb_provider(Fault& fault) {
  World::Provider& provider = fault.world.provider;
  if (!fault.claim(&provider.delay)) return;
  provider.delay = between(1ms, 3s);
  provider.fails = one_in(2);
  fault.strike_network(fmt::format("the credentials provider {} after {}", provider.fails ? "throws" : "returns",
                                   in_millis(provider.delay)));
  fault.sleep_for_duration();
  provider.fails = false;
  sleep_for(std::exchange(provider.delay, 0s));
}

void pause_client(Fault& fault) {
  Process& process = pick(fault.world.processes);
  if (!fault.claim(&process)) return;
  fault.strike_network(process.name + " is paused");
  const Duration begin = now();
  process.host.pause();
  fault.sleep_for_duration();
  process.paused += now() - begin;
  process.host.resume();
}

void restart_client(Fault& fault) {
  Process& process = pick(fault.world.processes);
  if (!fault.claim(&process)) return;
  const bool crash = !fault.scenario.host_names && one_in(2);
  fault.strike(process.name + (crash ? " crashes" : " exits"));
  process.exiting = true;
  if (!crash) process.thread.join();
  fault.checker.on_process_end(process);
  if (crash) {
    process.host.kill(one_in(2) ? Host::Peers::notified : Host::Peers::unaware);
    process.thread.join();
  }
  start_process(fault.world, process);
}

// Chooses the kinds of fault for this run. A run uses only a few, because otherwise the drastic faults would always
// hide the effects of the subtle ones.
std::vector<FaultKind> choose_kinds(const Scenario& scenario) {
  std::vector<FaultKind> all = server_faults(scenario);
  std::ranges::copy(topology_faults(scenario), std::back_inserter(all));
  all.insert(all.end(), {delay_packets, cut_connections, stall_connections, retransmit_late, write_stray_lines,
                         partition_network, restart_client});
  if (one_in(2)) all.push_back(silence_connection);
  if (scenario.passwords) all.push_back(disturb_provider);
  // Clients are paused only in runs without host names. All simulated processes share the library's resolver, so a
  // process that was paused during a lookup could block the others.
  all.push_back(scenario.host_names ? disturb_dns : pause_client);
  std::vector<FaultKind> chosen(1 + dice().one_of(7));
  for (FaultKind& kind : chosen) kind = pick(all);
  return chosen;
}

}  // namespace

void inject_faults(World& world) {
  const std::vector<FaultKind> kinds = choose_kinds(world.scenario);

  FaultState state;
  std::vector<std::jthread> threads;
  for (const Duration end = now() + world.scenario.fault_phase; now() < end;) {
    sleep_for(dice().up_to(world.scenario.max_fault_interval));
    threads.emplace_back([&] {
      Fault fault(world, state);
      pick(kinds)(fault);
    });
  }
}

Fault::~Fault() {
  for (const void* const object : claims_) state.claimed.erase(object);
  for (Waiver* const waiver : waivers_) waiver->end();
  if (description_.empty()) return;
  record_milestone("healed: " + description_);
  checker.availability.extend(recovery);
}

bool Fault::claim(const void* object) {
  if (!state.claimed.insert(object).second) return false;
  claims_.push_back(object);
  return true;
}

bool Fault::claim_shard(std::size_t shard) {
  for (const Node* const replica : servers.replicas(shard)) {
    if (!claim(replica)) return false;
  }
  return claim(&servers.primary(shard));
}

void Fault::strike(std::string description) {
  description_ = std::move(description);
  record_milestone(description_);
  ++summary().faults;
  waive(checker.availability);
}

void Fault::strike_network(std::string description) {
  strike(std::move(description));
  waive(state.discovery);
}

// Replies carry no request ID, so a client may take a surplus error reply as proof that its request was not executed.
// It then does not withdraw the request, so leftover keys are excused.
void Fault::strike_replies(std::string description) {
  strike_network(std::move(description));
  waive(checker.cleanup.of_all());
}

void Fault::waive(Waiver& waiver) {
  waiver.begin();
  waivers_.push_back(&waiver);
}

}  // namespace redlease::sim
