#pragma once
#include <fmt/core.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "framework/sim/kernel/kernel.hpp"

// The history of the one run that this process simulates.
namespace redlease::sim {

struct Summary {
  std::uint64_t digest{0};  ///< of every event, command and reply, and their times
  std::uint64_t acquisitions{0}, faults{0}, losses{0};
  std::uint64_t excused_overlaps{0};  ///< two holders, after a fault that docs/guarantees.md allows that for
};
Summary& summary() noexcept;

/// Prints all of the history as it happens.
void enable_trace() noexcept;

void record_event(std::string_view actor, const std::string& text);
/// The scenario, a phase or a fault. A report has all of them, however old.
void record_milestone(const std::string& text);
void record_command(std::string_view server, std::string_view client, std::span<const std::string_view> words,
                    std::string_view reply);

/// Prints the milestones, the latest events that contain `subject`, and the violation. Ends the process.
[[noreturn]] void report_violation(std::string_view check, std::string_view subject, const std::string& text);

std::string in_millis(Duration);

}  // namespace redlease::sim
