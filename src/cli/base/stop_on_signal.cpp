#include "cli/base/stop_on_signal.hpp"

#include <pthread.h>

#include <algorithm>
#include <array>
#include <csignal>

#include "cli/base/inherited.hpp"

namespace redlease::cli {
namespace {

constinit std::atomic<int> last_signal{0}, pending_signal{0};

constexpr std::array stop_signals{SIGINT, SIGTERM, SIGQUIT, SIGHUP};

sigset_t listened_signals() {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : stop_signals) sigaddset(&set, signal);
  sigaddset(&set, SIGUSR1);  // end() sends this signal to wake the listening thread
  return set;
}

}  // namespace

StopOnSignal::StopOnSignal() {
  block();
  listener_ = std::jthread([this, set = listened_signals()](const std::stop_token& over) {
    while (!over.stop_requested()) {
      int signal = 0;
      if (::sigwait(&set, &signal) != 0 || signal == SIGUSR1 || ignored(signal)) continue;
      pending_signal = signal;
      last_signal = signal;
      int none = 0;
      signal_.compare_exchange_strong(none, signal);
      stop_.request_stop();
    }
  });
}

int StopOnSignal::last() noexcept { return last_signal; }
int StopOnSignal::pending() noexcept { return pending_signal; }
void StopOnSignal::obeyed() noexcept { pending_signal = 0; }

void StopOnSignal::block() noexcept {
  const sigset_t set = listened_signals();
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

bool StopOnSignal::has_come() noexcept {
  if (pending() != 0) return true;
  sigset_t blocked;
  if (::sigpending(&blocked) != 0) return false;
  return std::ranges::any_of(stop_signals,
                             [&](int signal) { return sigismember(&blocked, signal) == 1 && !ignored(signal); });
}

int StopOnSignal::end() noexcept {
  if (listener_.joinable()) {
    listener_.request_stop();
    ::pthread_kill(listener_.native_handle(), SIGUSR1);
    listener_.join();
  }
  return signal();
}

}  // namespace redlease::cli
