#pragma once
// Formats counts, durations and sizes for people to read. All commands use these functions, so that their output is
// consistent. Any thread may call them.
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "redlease/clock.hpp"

namespace redlease::cli {

using Micros = std::chrono::duration<double, std::micro>;

/// Returns the count with its noun, such as "1 replica" or "2 replicas". The plural is formed by adding an s.
std::string counted(std::int64_t count, std::string_view noun);

/// Formats a duration in at most two units, such as "250 ms", "9.8 s", "4 min 10 s" or "3 d 2 h".
std::string show(Millis);

/// Formats a duration that is known only in whole seconds, such as "less than 1 s", "9 s" or "4 min 10 s".
std::string show(std::chrono::seconds);

/// Formats a measured latency with up to three significant digits, such as "87 µs", "1.25 ms" or "2.1 s".
std::string show(Micros);

/// Formats a number of bytes in mebibytes, such as "0.3 MiB" or "2048.0 MiB".
std::string show_bytes(std::int64_t);

}  // namespace redlease::cli
