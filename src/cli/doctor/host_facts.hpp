#pragma once
// The logic of the checks host.*. These functions take their input as arguments, so that tests can supply a suspended
// or throttled host. host.cpp calls them with the real values, on the main thread.
#include <chrono>
#include <cstdint>
#include <iosfwd>
#include <map>
#include <string>

#include "cli/doctor/finding.hpp"

namespace redlease::cli::doctor {

/// Parses a cgroup's file cpu.stat into its counters.
std::map<std::string, std::int64_t> cpu_stat(std::istream&);
/// Judges by these counters how often a cgroup was paused because it had used up its CPU quota.
Verdict throttled(const std::map<std::string, std::int64_t>& cpu_stat);
/// Judges the most throttled of a process's cgroups and their parents. `groups` reads the process's /proc/self/cgroup,
/// and `mount` is where the cgroup file system is mounted.
Verdict throttled(std::istream& groups, const std::string& mount);
/// Warns if this host has been suspended. The argument is the time spent in suspend: CLOCK_BOOTTIME, which counts that
/// time, minus CLOCK_MONOTONIC, which does not.
Verdict suspended(std::chrono::nanoseconds boottime_less_monotonic);

}  // namespace redlease::cli::doctor
