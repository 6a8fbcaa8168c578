#pragma once
// What the Watchdog and the Witness have in common. Both are forked from the tool, and execute no other program.
#include <sys/types.h>

namespace redlease::cli {

/// Closes all descriptors from `first` upwards. Otherwise a helper's copies would keep the tool's connections open, and
/// keep the readers of its pipes waiting. Async-signal-safe.
void close_from(unsigned first) noexcept;

/// Async-signal-safe.
void block_all_signals() noexcept;

/// Ends a helper and waits for it, unless it has been reaped already.
void kill_and_reap(pid_t helper) noexcept;

}  // namespace redlease::cli
