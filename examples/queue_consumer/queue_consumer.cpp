// Does the queued jobs of many customers, alongside any number of other consumers.
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <print>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <thread>

using namespace std::chrono_literals;

namespace {

volatile std::sig_atomic_t stopping = 0;
std::timed_mutex working;  // locked while do_next_job() runs

std::string work(const std::string& job) {
  if (!job.starts_with("invoice-")) throw std::invalid_argument("unknown kind of job");
  std::this_thread::sleep_for(100ms);  // your work goes here
  return "receipt of " + job;
}

void do_next_job(const redlease::Client& redis, const std::string& customer, const redlease::LeaseGuard& lease) {
  const std::scoped_lock lock{working};
  // The stop token ends the repeats of these calls at a loss, so that an outage is not taken for a job that hangs.
  const auto read = [&](const redlease::Commands& all) { return redis.read(lease, all, lease.stop_token()).value(); };
  const auto write = [&](const redlease::Commands& all) { redis.write(lease, all, lease.stop_token()).value(); };
  const std::string queue = "jobs:" + customer;
  const std::string attempts = "attempts:" + customer;
  const redlease::Replies next = read({{"LINDEX", queue, 0}, {"ZSCORE", "customers", customer}});
  if (next[0].is_nil()) {
    // The customer stays if a producer has raised its score since the read.
    write({{"ZINCRBY", "customers", -next[1].integer_or(0), customer}, {"ZREMRANGEBYSCORE", "customers", "-inf", 0}});
    return;
  }
  const std::string job = next[0].text();
  const auto move_to = [&](const std::string& list, const std::string& value) {
    write({{"RPUSH", list, value}, {"LREM", queue, 1, job}, {"HDEL", attempts, job}});
  };
  if (read({{"HGET", attempts, job}})[0].integer_or(0) >= 3) {
    move_to("dead-letters:" + customer, job);
    std::println("gives up {} {}", customer, job);
    return;
  }
  // The attempt is counted first, since the job may hang or crash the process.
  write({{"HINCRBY", attempts, job, 1}});
  std::println("begins {} {}", customer, job);
  try {
    move_to("results:" + customer, work(job));
    std::println("finished {} {}", customer, job);
  } catch (const std::exception& error) {
    std::println("failed {} {}: {}", customer, job, error.what());
    std::this_thread::sleep_for(1s);  // While this consumer keeps the lease, no other repeats the job.
  }
}

// A loss frees the lease, but not a thread that hangs. Ending the process lets its supervisor start a new one.
void end_process_if_hung(redlease::LossCause) {
  if (const std::unique_lock lock{working, 30s}) return;
  std::fputs("a job hangs\n", stderr);
  std::_Exit(EXIT_FAILURE);
}

void consume(const redlease::Client& redis) {
  const redlease::LeaseOptions options{.ttl = 5s, .max_hold = 10s, .on_lost = end_process_if_hung};
  while (stopping == 0) {
    const redlease::CommandReply customer = redis.read({{"ZRANDMEMBER", "customers"}}).value().at(0);
    if (!customer.is_nil()) {
      const redlease::AcquireResult result = redis.try_acquire("customer:" + customer.text(), options);
      if (!result.busy()) {
        do_next_job(redis, customer.text(), *result);  // If the acquire has failed, *result throws.
        continue;
      }
    }
    std::this_thread::sleep_for(50ms);  // There are no jobs, or another consumer is serving this customer.
  }
}

}  // namespace

int main() try {
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);  // Write each line at once, even to a pipe or a file.
  std::signal(SIGTERM, [](int) { stopping = 1; });
  const char* url = std::getenv("REDLEASE_URL");
  if (url == nullptr) throw std::invalid_argument("REDLEASE_URL is not set");
  const redlease::Client redis{url};
  while (stopping == 0) {
    try {
      consume(redis);
    } catch (const std::exception& error) {  // A read, a write or an acquire has failed.
      std::println(stderr, "{}", error.what());
      std::this_thread::sleep_for(1s);
    }
  }
} catch (const std::exception& error) {  // The URL is invalid.
  std::println(stderr, "{}", error.what());
  return EXIT_FAILURE;
}
