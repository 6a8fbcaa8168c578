// Processes the queued jobs of many customers, alongside any number of other consumers. A lease for each customer
// ensures that its jobs are done one at a time, in order. If a consumer dies, another one repeats its unfinished job.
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <redlease/redlease.hpp>
#include <string>
#include <thread>

#include "data_connection.hpp"

using namespace std::chrono_literals;

namespace {

volatile std::sig_atomic_t stopping = 0;

// This is a script so that no producer can add a job between the check and the removal.
constexpr const char* remove_idle_customer =
    "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('SREM', KEYS[2], ARGV[1]) end";

std::string work(const std::string& job) {
  std::this_thread::sleep_for(100ms);  // your work goes here
  return "receipt of " + job;
}

// Does at most ten jobs of a customer, so that other customers get their turns too. Returns whether it did any.
bool serve(DataConnection& data, const std::string& customer, const redlease::LeaseGuard& lease) {
  const std::string queue = "jobs:" + customer;
  int jobs = 0;
  for (; jobs < 10 && lease.held() && stopping == 0; ++jobs) {
    const auto job = data.send({"LINDEX", queue, "0"});  // The job stays in the list until it is done.
    if (!job) break;
    std::cout << "begins " << customer << ' ' << *job << std::endl;
    const std::string result = work(*job);
    try {
      data.send(redlease::if_held(lease, {{"LREM", queue, "1", *job}, {"RPUSH", "results:" + customer, result}}));
    } catch (const redlease::LeaseLost&) {
      std::cout << "too late for " << customer << ' ' << *job << std::endl;
      break;
    }
    std::cout << "finished " << customer << ' ' << *job << std::endl;
  }
  data.send({"EVAL", remove_idle_customer, "2", queue, "customers", customer});
  return jobs > 0;
}

}  // namespace

int main() try {
  std::signal(SIGTERM, [](int) { stopping = 1; });
  const char* from_environment = std::getenv("REDLEASE_URL");
  const std::string url = from_environment != nullptr ? from_environment : "redis://127.0.0.1:6379";
  redlease::Client redis{url};
  DataConnection data{url};
  while (stopping == 0) {
    if (const auto customer = data.send({"SRANDMEMBER", "customers"})) {
      const redlease::AcquireResult result = redis.try_acquire("customer:" + *customer, {.ttl = 5s});
      // If the acquire has failed for another reason than a busy lease, *result throws.
      if (!result.busy() && serve(data, *customer, *result)) continue;
    }
    std::this_thread::sleep_for(50ms);  // There are no jobs, or another consumer is serving this customer.
  }
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // A Redis command or an acquire has failed.
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
