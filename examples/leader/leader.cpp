// A service with several replicas, of which one is the leader and works. When it gets SIGTERM, the next one takes over
// at once. If it dies, the next one takes over after the ttl.
#include <signal.h>

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <redlease/redlease.hpp>
#include <stop_token>
#include <thread>

using namespace std::chrono_literals;

namespace {

void lead(const redlease::LeaseGuard& lease) {
  std::cout << "leader, term " << lease.fencing_token() << std::endl;
  // held() is false at once after a pause of this process. The token also stops for a shutdown, and at stop_before.
  while (lease.held() && !lease.stop_token().stop_requested()) {
    std::this_thread::sleep_for(100ms);  // one short step of your work. Pass the term to whatever it writes to
  }
  std::cout << "hands over" << std::endl;
}

// Call it before other threads start: they inherit the mask, so only sigwait receives the signals.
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
  redlease::run_as_leader(redis, "leader:billing", {.ttl = 5s, .stop_before = 1s}, shutdown, lead);
} catch (const std::exception& error) {  // a bad URL or password
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
