// One replica of a service. If the leader gets SIGTERM, another replica takes over at once.
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <mutex>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <stop_token>
#include <thread>

using namespace std::chrono_literals;

namespace {

std::timed_mutex leading;  // locked while lead() runs

void lead(const redlease::LeaseGuard& lease) {
  const std::scoped_lock lock{leading};
  std::println("leader, term {}", lease.fencing_token());
  // held() reads the clock, so it notices at once if the lease has expired while this process was paused. The stop
  // token also reports a shutdown, and warns `stop_before` ahead of the end of a lease that could not be renewed.
  while (lease.held() && !lease.stop_token().stop_requested()) {
    lease.report_progress();
    // One short step of your work goes here. Pass the fencing token to whatever it writes to.
    std::this_thread::sleep_for(100ms);
  }
  std::println("hands over");
}

// A loss frees the lease, but not a thread that hangs, so this replica would never stand again. Ending the process lets
// its supervisor start a new one. The cause need not be no_progress, since an outage may end the lease first.
void end_process_if_hung(redlease::LossCause) {
  if (const std::unique_lock lock{leading, 30s}) return;
  std::fputs("the leader's work hangs\n", stderr);
  std::_Exit(EXIT_FAILURE);  // std::exit runs destructors, which could hang too
}

// Returns a token that is stopped by SIGTERM or SIGINT. A signal handler may only set a flag, so a thread watches that.
// Blocking the signals for sigwait would also block them in each process that the work starts.
std::stop_token stop_on_signal() {
  static std::atomic<bool> signalled{false};
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { signalled = true; });
  const std::stop_source shutdown;
  std::thread{[source = shutdown]() mutable {
    while (!signalled) std::this_thread::sleep_for(50ms);
    source.request_stop();
  }}.detach();
  return shutdown.get_token();
}

}  // namespace

int main() try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  const std::stop_token shutdown = stop_on_signal();
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  redlease::Client redis{url};
  const redlease::LeaseOptions options{
      .ttl = 5s, .progress_timeout = 10s, .stop_before = 1s, .on_lost = end_process_if_hung};
  redlease::run_as_leader(redis, "leader:billing", options, shutdown, lead);
} catch (const std::exception& error) {  // The URL is invalid, or the server has refused the password.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
