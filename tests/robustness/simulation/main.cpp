// The main program of the simulation, which runs each seed in a forked process and prints the totals. The script
// scripts/simulate builds and starts it, and documents its options.
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <system_error>

#include "history.hpp"
#include "redlease/detail/base/number.hpp"
#include "world.hpp"

namespace redlease::sim {
namespace {

struct Arguments {
  std::uint64_t seed{1}, runs{100}, jobs{1}, min_acquisitions{0};
  std::vector<std::size_t> topologies{0, 1, 2, 3};
  bool trace{false}, keep_going{false};
};

Arguments parse_arguments(std::span<char*> words) {
  Arguments parsed;
  const std::map<std::string_view, std::uint64_t*> numbers{{"--seed", &parsed.seed},
                                                           {"--runs", &parsed.runs},
                                                           {"--jobs", &parsed.jobs},
                                                           {"--min-acquisitions", &parsed.min_acquisitions}};
  for (std::size_t i = 1; i < words.size(); ++i) {
    const std::string_view name = words[i];
    if (name == "--trace" || name == "--keep-going") {
      (name == "--trace" ? parsed.trace : parsed.keep_going) = true;
      continue;
    }
    const std::string_view value = ++i < words.size() ? words[i] : "";
    const auto number = detail::number_in<std::uint64_t>(value);
    const auto* const topology = std::ranges::find(topology_names, value);
    if (number && numbers.contains(name) && (*number > 0 || name == "--seed")) {
      *numbers.at(name) = *number;
    } else if (name == "--topology" && topology != topology_names.end()) {
      parsed.topologies = {static_cast<std::size_t>(topology - topology_names.begin())};
    } else if (name != "--topology" || value != "all") {
      throw std::invalid_argument(fmt::format("cannot use '{} {}'; see scripts/simulate --help", name, value));
    }
  }
  if (parsed.trace) parsed.jobs = 1;
  return parsed;
}

void add(Summary& total, const Summary& run) {
  // The digests are added, so that the total does not depend on the order in which the runs end.
  total.digest += run.digest;
  total.acquisitions += run.acquisitions;
  total.faults += run.faults;
  total.losses += run.losses;
  total.excused_overlaps += run.excused_overlaps;
  total.reads += run.reads;
  total.writes += run.writes;
  total.async_reads += run.async_reads;
  total.async_writes += run.async_writes;
  total.updates += run.updates;
  total.async_updates += run.async_updates;
  total.reads_without_lease += run.reads_without_lease;
  total.async_reads_without_lease += run.async_reads_without_lease;
  total.unknown_writes += run.unknown_writes;
}

class Campaign {
 public:
  explicit Campaign(Arguments arguments) : arguments_(std::move(arguments)) {}

  bool run() {
    for (std::uint64_t i = 0; i < arguments_.runs && (failures_ == 0 || arguments_.keep_going); ++i) {
      for (const std::size_t topology : arguments_.topologies) {
        if (running_.size() == arguments_.jobs) finish_run();
        start_run(topology, arguments_.seed + i);
      }
    }
    while (!running_.empty()) finish_run();
    return report();
  }

 private:
  struct Run {
    std::size_t topology;
    std::uint64_t seed;
    Summary* summary;  // in memory that is shared with the run's process
  };

  void start_run(std::size_t topology, std::uint64_t seed) {
    void* const page = ::mmap(nullptr, sizeof(Summary), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    std::fflush(stdout);
    const pid_t pid = page == MAP_FAILED ? -1 : ::fork();
    if (pid < 0) throw std::system_error(errno, std::generic_category(), "cannot start a run");
    running_[pid] = {topology, seed, static_cast<Summary*>(page)};
    if (pid > 0) return;
    // Virtual time stands still in an endless loop that makes no system call, so a run also has a limit in real time.
    ::alarm(300);
    if (arguments_.trace) enable_trace();
    simulate(static_cast<Topology>(topology), seed);
    new (page) Summary(summary());
    std::exit(0);  // unlike _Exit(), this lets a coverage build write its counters
  }

  void finish_run() {
    int status = 0;
    const Run run = running_.extract(::wait(&status)).mapped();
    add(totals_[run.topology], *run.summary);
    ::munmap(run.summary, sizeof(Summary));
    if (status == 0) return;
    ++failures_;
    fmt::print("seed {0} failed ({1}). To repeat it: scripts/simulate --topology {2} --seed {0} --runs 1 --trace\n\n",
               run.seed, WIFSIGNALED(status) ? ::strsignal(WTERMSIG(status)) : "see above",
               topology_names[run.topology]);
  }

  bool report() const {
    const auto print_row = [](std::string_view name, const Summary& of) {
      fmt::print("{:<8} {:>12} {:>8} {:>8} {:>16}  {:016x}\n", name, of.acquisitions, of.faults, of.losses,
                 of.excused_overlaps, of.digest);
    };
    fmt::print("topology acquisitions   faults   losses excused overlaps  digest\n");
    Summary all;
    for (const std::size_t topology : arguments_.topologies) {
      print_row(topology_names[topology], totals_[topology]);
      add(all, totals_[topology]);
    }
    print_row("all", all);
    const std::array blocking{all.reads, all.reads_without_lease, all.writes, all.updates};
    const std::array async{all.async_reads, all.async_reads_without_lease, all.async_writes, all.async_updates};
    for (const auto& [front, calls] : {std::pair("blocking", blocking), std::pair("asynchronous", async)}) {
      fmt::print("{}: {} reads, {} reads without a lease, {} writes, {} updates\n", front, calls[0], calls[1], calls[2],
                 calls[3]);
    }
    fmt::print("{} writes had an unknown outcome\n", all.unknown_writes);
    fmt::print("{} runs failed\n", failures_);
    const bool enough = all.acquisitions >= arguments_.min_acquisitions;
    if (!enough) fmt::print("expected at least {} acquisitions\n", arguments_.min_acquisitions);
    const bool lacks_calls =
        expects_data_calls() && (std::ranges::contains(blocking, 0U) || std::ranges::contains(async, 0U));
    if (lacks_calls) fmt::print("expected each kind of read, write and update to succeed at least once\n");
    return failures_ == 0 && enough && !lacks_calls;
  }

  // A single seed, as for the repeat of a failure, need not have these calls. A quorum refuses them.
  bool expects_data_calls() const {
    const std::vector only_quorum{static_cast<std::size_t>(Topology::quorum)};
    return arguments_.min_acquisitions > 0 && arguments_.topologies != only_quorum;
  }

  const Arguments arguments_;
  std::map<pid_t, Run> running_;
  std::array<Summary, topology_names.size()> totals_{};
  std::uint64_t failures_{0};
};

}  // namespace
}  // namespace redlease::sim

// Turns the leak checker off, because a simulated process that is killed never frees its memory.
extern "C" int __lsan_is_turned_off() { return 1; }  // NOLINT

int main(int count, char** words) try {
  using namespace redlease::sim;
  // A large output buffer keeps the reports of concurrent runs from being interleaved.
  static char buffer[1 << 16];
  std::setvbuf(stdout, buffer, _IOFBF, sizeof buffer);
  precompile_scripts();
  return Campaign(parse_arguments({words, static_cast<std::size_t>(count)})).run() ? 0 : 1;
} catch (const std::exception& error) {
  fmt::print(stderr, "simulate: {}\n", error.what());
  return 2;
}
