#include "redlease/detail/os/poll.hpp"

#include <algorithm>
#include <ctime>

#include "redlease/detail/os/config.hpp"

namespace redlease::inline v0::detail {

int poll_for(std::span<pollfd> polled, std::chrono::nanoseconds timeout) noexcept {
  timeout = std::clamp<std::chrono::nanoseconds>(timeout, {}, std::chrono::hours(24));
  const auto count = static_cast<nfds_t>(polled.size());
#if REDLEASE_LINUX_CALLS
  // If the process is stopped and continued (SIGSTOP, SIGCONT), Linux does not count the pause against the timeout of
  // ppoll(), which then returns late. It does count the pause for poll(). So we use poll() for the whole milliseconds
  // of the timeout, and ppoll() only for the remaining fraction.
  const auto whole = std::chrono::floor<std::chrono::milliseconds>(timeout);
  if (whole.count() > 0) {
    const int ready = ::poll(polled.data(), count, static_cast<int>(whole.count()));
    if (ready != 0 || whole == timeout) return ready;
  }
  const timespec rest{0, static_cast<long>((timeout - whole).count())};
  return ::ppoll(polled.data(), count, &rest, nullptr);
#else
  const auto rounded = std::chrono::ceil<std::chrono::milliseconds>(timeout);
  return ::poll(polled.data(), count, static_cast<int>(rounded.count()));
#endif
}

}  // namespace redlease::inline v0::detail
