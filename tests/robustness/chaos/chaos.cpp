// The main program of the chaos tests, which scripts/chaos starts. It injects faults into real servers, networks and
// client processes, and checks that leases keep their guarantees meanwhile.
#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <string>

#include "campaign.hpp"
#include "framework/safety/journal.hpp"
#include "framework/servers/wall_clock.hpp"
#include "framework/test_kit.hpp"

using namespace redlease;  // NOLINT(google-build-using-namespace): a program, not a header

int main(int argc, char** argv) {
  using Make = std::unique_ptr<Deployment> (*)(Persistence);
  const std::map<std::string, Make> topologies{
      {"one", one_server}, {"quorum", quorum_of_three}, {"sentinel", sentinel_group}, {"cluster", cluster_of_six}};
  const std::map<std::string, Persistence> persistences{
      {"off", Persistence::off}, {"everysec", Persistence::everysec}, {"always", Persistence::always}};
  double minutes = 3;
  unsigned seed = std::random_device{}();
  std::string topology = "all";
  std::string persistence = "always";
  std::string history;
  bool overlap = false;
  int failovers = 0;
  int node_timeout = 15;
  int update_faults = 0;

  CLI::App app{"Breaks servers, networks and clients on purpose. Fails if a lease does not keep its promises."};
  app.add_option("--minutes", minutes, "for each topology")->capture_default_str()->check(CLI::PositiveNumber);
  app.add_option("--seed", seed, "decides the faults, their order and their lengths; random by default");
  app.add_option("--topology", topology, "one, quorum, sentinel, cluster or all")
      ->capture_default_str()
      ->check(CLI::IsMember({"one", "quorum", "sentinel", "cluster", "all"}));
  app.add_option("--persistence", persistence, "off, everysec or always")
      ->capture_default_str()
      ->check(CLI::IsMember(persistences));
  app.add_option("--history", history, "a file for all that the clients asked for and were told, in Jepsen's form");
  app.add_flag("--overlap", overlap, "two faults at a time; this also finds limits of the servers");
  app.add_option("--measure-failover", failovers, "no campaign: time this many failovers of a cluster")
      ->check(CLI::PositiveNumber);
  app.add_option("--node-timeout", node_timeout, "cluster-node-timeout for that, in seconds")
      ->capture_default_str()
      ->check(CLI::PositiveNumber);
  app.add_option("--lost-updates", update_faults, "no campaign: count the updates that this many faults lose")
      ->check(CLI::PositiveNumber);
  CLI11_PARSE(app, argc, argv);

  if (update_faults > 0) return count_lost_updates(update_faults) ? 0 : 1;
  if (failovers > 0) {
    measure_failover(failovers, std::chrono::seconds(node_timeout));
    return 0;
  }

  if (!history.empty() && !std::ofstream(history)) {
    fmt::print(stderr, "the history cannot be written to {}\n", history);
    return 1;
  }
  // All child processes put their temporary files here, so that the files are removed even if a process is killed.
  const TempDir dir;
  ::setenv("TMPDIR", dir.path().c_str(), 1);
  const ServersWithOwnClocks clocks;
  const std::string journals = dir.path() + "/journals/";
  std::filesystem::create_directory(journals);

  int broken = 0;
  for (const auto& [name, make] : topologies) {
    if (topology != "all" && topology != name) continue;
    fmt::print("== --topology {} --persistence {} --minutes {} --seed {}{}\n", name, persistence, minutes, seed,
               overlap ? " --overlap" : "");
    std::fflush(stdout);
    std::vector<std::string> violations;
    try {
      const std::unique_ptr<Deployment> deployment = make(persistences.at(persistence));
      violations = run_campaign(*deployment, seed, Millis(static_cast<Millis::rep>(minutes * 60'000)),
                                history.empty() ? "" : journals + name, overlap);
    } catch (const std::exception& e) {
      violations.emplace_back(e.what());
    }
    for (const std::string& violation : violations) fmt::print("BROKEN: {}\n", violation);
    broken += violations.empty() ? 0 : 1;
  }
  if (!history.empty()) write_history(journals, history);
  std::puts(broken == 0 ? "chaos: every promise was kept" : "chaos: PROMISES WERE BROKEN");
  return broken == 0 ? 0 : 1;
}
