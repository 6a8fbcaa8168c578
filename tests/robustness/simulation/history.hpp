#pragma once
#include <fmt/core.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "framework/sim/kernel/kernel.hpp"

// Records the events of a simulated run, and prints them when a check fails. The history is global, because each run
// has a process of its own.
namespace redlease::sim {

struct Summary {
  std::uint64_t digest{0};  ///< a hash of every event, command and reply, and of their times
  std::uint64_t acquisitions{0}, faults{0}, losses{0};
  /// How often a lease had two holders after a fault for which docs/guarantees.md allows that.
  std::uint64_t excused_overlaps{0};
  /// How often each of the calls for data has succeeded.
  std::uint64_t reads{0}, writes{0}, async_reads{0}, async_writes{0}, updates{0}, async_updates{0};
  std::uint64_t reads_without_lease{0}, async_reads_without_lease{0};
  std::uint64_t unknown_writes{0};
};
Summary& summary() noexcept;

/// Makes the run print every event, command and reply as it happens.
void enable_trace() noexcept;

void record_event(std::string_view actor, const std::string& text);
/// Records a major event, such as the start of a phase or a fault. The report of a violation shows all milestones, but
/// only the latest ordinary events.
void record_milestone(const std::string& text);
void record_command(std::string_view server, std::string_view client, std::span<const std::string_view> words,
                    std::string_view reply);

/// Prints the milestones, the latest events that contain `subject`, and the violation. Ends the process.
[[noreturn]] void report_violation(std::string_view check, std::string_view subject, const std::string& text);

std::string in_millis(Duration);

}  // namespace redlease::sim
