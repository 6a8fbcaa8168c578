// Does the queued jobs of many customers, alongside any number of other consumers.
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <thread>

#include "data_connection.hpp"

using namespace std::chrono_literals;

namespace {

volatile std::sig_atomic_t stopping = 0;
std::timed_mutex working;  // locked while do_next_job() runs

// This is a script so that no producer can add a job between the check and the removal.
constexpr const char* remove_idle_customer =
    "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('SREM', KEYS[2], ARGV[1]) end";

std::string work(const std::string& job) {
  if (!job.starts_with("invoice-")) throw std::invalid_argument("unknown kind of job");
  std::this_thread::sleep_for(100ms);  // your work goes here
  return "receipt of " + job;
}

void do_next_job(DataConnection& data, const std::string& customer, const redlease::LeaseGuard& lease) {
  const std::scoped_lock lock{working};
  const std::string queue = "jobs:" + customer;
  const std::string attempts = "attempts:" + customer;
  const auto job = data.send({"LINDEX", queue, "0"});
  if (!job) {
    data.send({"EVAL", remove_idle_customer, "2", queue, "customers", customer});
    return;
  }
  const auto move_to = [&](const std::string& list, const std::string& value) {
    const auto move =
        redlease::if_held(lease, {{"RPUSH", list, value}, {"LREM", queue, "1", *job}, {"HDEL", attempts, *job}});
    data.write(move, 10s);
  };
  if (data.send({"HGET", attempts, *job}) == "3") {
    move_to("dead-letters:" + customer, *job);
    std::cout << "gives up " << customer << ' ' << *job << std::endl;
    return;
  }
  // The attempt is counted first, since the job may hang or crash the process.
  data.write(redlease::if_held(lease, {{"HINCRBY", attempts, *job, "1"}}), 10s);
  std::cout << "begins " << customer << ' ' << *job << std::endl;
  try {
    move_to("results:" + customer, work(*job));
    std::cout << "finished " << customer << ' ' << *job << std::endl;
  } catch (const std::exception& error) {
    std::cout << "failed " << customer << ' ' << *job << ": " << error.what() << std::endl;
    std::this_thread::sleep_for(1s);  // While this consumer keeps the lease, no other repeats the job.
  }
}

// A loss frees the lease, but not a thread that hangs. Ending the process lets its supervisor start a new one.
void end_process_if_hung(redlease::LossCause) {
  if (const std::unique_lock lock{working, 30s}) return;
  std::fputs("a job hangs\n", stderr);
  std::_Exit(EXIT_FAILURE);
}

void consume(const redlease::Client& redis, DataConnection data) {
  const redlease::LeaseOptions options{.ttl = 5s, .max_hold = 10s, .on_lost = end_process_if_hung};
  while (stopping == 0) {
    if (const auto customer = data.send({"SRANDMEMBER", "customers"})) {
      const redlease::AcquireResult result = redis.try_acquire("customer:" + *customer, options);
      if (!result.busy()) {
        do_next_job(data, *customer, *result);  // If the acquire has failed, *result throws.
        continue;
      }
    }
    std::this_thread::sleep_for(50ms);  // There are no jobs, or another consumer is serving this customer.
  }
}

}  // namespace

int main() try {
  std::signal(SIGTERM, [](int) { stopping = 1; });
  // hiredis raises SIGPIPE on a closed connection. Unlike SIG_IGN, an empty handler is not passed on to child
  // processes.
  std::signal(SIGPIPE, [](int) {});
  const char* from_environment = std::getenv("REDLEASE_URL");
  const std::string url = from_environment != nullptr ? from_environment : "redis://127.0.0.1:6379";
  const redlease::Client redis{url};
  while (stopping == 0) {
    try {
      consume(redis, DataConnection{url});
    } catch (const std::exception& error) {  // A Redis command or an acquire has failed.
      std::cerr << error.what() << '\n';
      std::this_thread::sleep_for(1s);
    }
  }
} catch (const std::exception& error) {  // The URL is invalid.
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
