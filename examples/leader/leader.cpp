// A service with several replicas, of which only the leader works. If the leader gets SIGTERM, another replica takes
// over at once. If the leader dies or hangs, another takes over when its lease has run out.
#include <signal.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <mutex>
#include <redlease/redlease.hpp>
#include <stop_token>
#include <thread>

using namespace std::chrono_literals;

namespace {

std::timed_mutex leading;  // locked while lead() runs

void lead(const redlease::LeaseGuard& lease) {
  const std::scoped_lock lock{leading};
  std::cout << "leader, term " << lease.fencing_token() << std::endl;
  // held() reads the clock, so it notices at once if the lease has expired while this process was paused. The stop
  // token also reports a shutdown, and warns `stop_before` ahead of the end of a lease that could not be renewed.
  while (lease.held() && !lease.stop_token().stop_requested()) {
    lease.report_progress();
    // One short step of your work goes here. Pass the fencing token to whatever it writes to.
    std::this_thread::sleep_for(100ms);
  }
  std::cout << "hands over" << std::endl;
}

// A loss frees the lease, but not a thread that hangs, so this replica would never stand again. Ending the process lets
// its supervisor start a new one. The cause need not be no_progress, since an outage may end the lease first.
void end_process_if_hung(redlease::LossCause) {
  if (const std::unique_lock lock{leading, 30s}) return;
  std::fputs("the leader's work hangs\n", stderr);
  std::_Exit(EXIT_FAILURE);  // std::exit runs destructors, which could hang too
}

// Returns a token that is stopped by SIGTERM or SIGINT. Call this before other threads start. They then inherit the
// blocked signals, so that only sigwait receives them.
std::stop_token stop_on_signal() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  const std::stop_source shutdown;
  std::thread{[signals, source = shutdown]() mutable {
    if (int received = 0; sigwait(&signals, &received) == 0) source.request_stop();
  }}.detach();
  return shutdown.get_token();
}

}  // namespace

int main() try {
  const std::stop_token shutdown = stop_on_signal();
  const char* url = std::getenv("REDLEASE_URL");
  redlease::Client redis{url != nullptr ? url : "redis://127.0.0.1:6379"};
  const redlease::LeaseOptions options{
      .ttl = 5s, .progress_timeout = 10s, .stop_before = 1s, .on_lost = end_process_if_hung};
  redlease::run_as_leader(redis, "leader:billing", options, shutdown, lead);
} catch (const std::exception& error) {  // The URL is invalid, or the server has refused the password.
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
