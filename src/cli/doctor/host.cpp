// The checks host.*, which find out whether this host pauses its processes, by a suspend or by a CPU quota.
#include <fmt/format.h>
#include <time.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>
#include <map>
#include <utility>

#include "cli/base/quantity.hpp"
#include "cli/doctor/host_facts.hpp"

namespace redlease::cli::doctor {

std::map<std::string, std::int64_t> cpu_stat(std::istream& in) {
  std::map<std::string, std::int64_t> fields;
  std::string name;
  for (std::int64_t value{}; in >> name >> value;) fields.emplace(name, value);
  return fields;
}

Verdict suspended(std::chrono::nanoseconds boottime_less_monotonic) {
  using namespace std::chrono_literals;
  const std::string total = show(std::chrono::duration_cast<Millis>(boottime_less_monotonic));
  if (boottime_less_monotonic < 1s) return ok("never since it started");
  return warn("for " + total + " since it started",
              "leases expire while a host is suspended, and after it resumes, work continues until the holder next "
              "checks its lease",
              "keep this host awake (systemctl mask sleep.target suspend.target), and check the fence at the resource");
}

namespace {

// Returns the fraction of scheduling periods in which a cgroup was throttled, or -1 if its cpu.stat does not say.
double share_throttled(const std::map<std::string, std::int64_t>& stat) {
  const auto periods = stat.find("nr_periods"), stopped = stat.find("nr_throttled");
  if (periods == stat.end() || stopped == stat.end()) return -1;
  return static_cast<double>(stopped->second) / static_cast<double>(std::max<std::int64_t>(periods->second, 1));
}

}  // namespace

Verdict throttled(const std::map<std::string, std::int64_t>& stat) {
  const double share = share_throttled(stat);
  if (share < 0) return unknown("this process's cgroup has no throttling statistics (cpu.stat)");
  if (share == 0) return ok("never");
  const std::string found = fmt::format("in {} of {} ({:.1f} %)", stat.at("nr_throttled"),
                                        counted(stat.at("nr_periods"), "period"), share * 100);
  if (share < 0.01) return ok(found);
  return warn(found,
              "the kernel stops every thread here when the CPU quota is used up: renewals are late, and a holder may "
              "not run at its deadline",
              "raise or remove the CPU limit of this container or slice (cpu.max, CPUQuota in systemd, limits.cpu in "
              "Kubernetes)");
}

Verdict throttled(std::istream& groups, const std::string& mount) {
  std::map<std::string, std::int64_t> worst;
  const auto look = [&worst](const std::string& group) {
    std::ifstream in(group + "/cpu.stat");
    if (auto stat = cpu_stat(in); share_throttled(stat) > share_throttled(worst)) worst = std::move(stat);
  };
  // In a container, the process's cgroup is at the top of the mount, whatever path /proc/self/cgroup gives for it.
  look(mount);
  look(mount + "/cpu");
  for (std::string line; std::getline(groups, line);) {
    const auto first = line.find(':'), second = line.find(':', first + 1);
    if (second == line.npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    if (controllers != ",," && !controllers.contains(",cpu,")) continue;
    const std::string root = mount + (controllers == ",," ? "" : "/cpu");
    // Walk up through the parent cgroups, since their quotas throttle the process too.
    for (std::string path = line.substr(second + 1); path.starts_with('/'); path.erase(path.rfind('/'))) {
      look(root + path);
    }
  }
  return throttled(worst);
}

namespace {

std::chrono::nanoseconds read_clock(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

Verdict look_suspended(Probe&) {
  const auto monotonic = read_clock(CLOCK_MONOTONIC);
  return suspended(read_clock(CLOCK_BOOTTIME) - monotonic);
}

Verdict look_throttled(Probe&) {
  std::ifstream groups("/proc/self/cgroup");
  return throttled(groups, "/sys/fs/cgroup");
}

}  // namespace

std::span<const Check> host_checks() {
  static constexpr std::array<Check, 2> checks{
      {{"host.suspended", look_suspended}, {"host.throttled", look_throttled}}};
  return checks;
}

}  // namespace redlease::cli::doctor
