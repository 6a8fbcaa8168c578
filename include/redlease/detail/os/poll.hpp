#pragma once
// A poll(2) whose timeout can be finer than a millisecond. The thread that drives a Loop waits here, through
// System::poll().
#include <poll.h>

#include <chrono>
#include <span>

namespace redlease::inline v0::detail {

// Waits until a descriptor is ready or the timeout has passed, and returns what poll(2) returns. The timeout is clamped
// to between 0 and a day, and does not advance while the machine is suspended. Where ppoll() is not used, it is rounded
// up to whole milliseconds.
int poll_for(std::span<pollfd> polled, std::chrono::nanoseconds timeout) noexcept;

}  // namespace redlease::inline v0::detail
