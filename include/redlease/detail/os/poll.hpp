#pragma once
#include <poll.h>

#include <chrono>
#include <span>

namespace redlease::inline v0::detail {

// Waits until a descriptor is ready or the timeout has passed, and returns what poll(2) does. The timeout is clamped to
// between 0 and a day, and does not count a suspend. The POSIX fallback rounds it up to a millisecond.
int poll_for(std::span<pollfd> polled, std::chrono::nanoseconds timeout) noexcept;

}  // namespace redlease::inline v0::detail
