// Processes the queued jobs of many customers, alongside any number of other consumers. A lease for each customer
// ensures that its jobs are done one at a time, in order. If a consumer dies, another one repeats its unfinished job.
#include <hiredis/hiredis.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <optional>
#include <redlease/endpoint.hpp>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <thread>

using namespace std::chrono_literals;

namespace {

volatile std::sig_atomic_t stopping = 0;

// This script removes a job and stores its result, in one step. It does nothing if another consumer has finished the
// job already. It finds the job by its text, so no two jobs may be equal.
constexpr const char* finish = R"(
  if redis.call('LREM', KEYS[1], 1, ARGV[1]) == 0 then return 0 end
  redis.call('RPUSH', KEYS[2], ARGV[2])
  if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('SREM', KEYS[3], ARGV[3]) end
  return 1)";

// Sends a command and returns its reply. Each %s is replaced by one of `words`, which may contain spaces.
template <class... Words>
std::optional<std::string> ask(redisContext* server, const char* command, const Words&... words) {
  const std::unique_ptr<void, decltype(&freeReplyObject)> owner{redisCommand(server, command, words.c_str()...),
                                                                freeReplyObject};
  const auto* reply = static_cast<const redisReply*>(owner.get());
  if (reply == nullptr) throw std::runtime_error(server->errstr);
  if (reply->type == REDIS_REPLY_ERROR) throw std::runtime_error(reply->str);
  if (reply->type == REDIS_REPLY_NIL) return std::nullopt;
  return reply->type == REDIS_REPLY_INTEGER ? std::to_string(reply->integer) : reply->str;
}

std::string work(const std::string& job) {
  std::this_thread::sleep_for(100ms);  // your work goes here
  return "receipt of " + job;
}

// Does at most ten jobs of a customer, so that other customers get their turns too. Returns whether it did any.
bool serve(redisContext* server, const std::string& customer, const redlease::LeaseGuard& lease) {
  int jobs = 0;
  for (; jobs < 10 && lease.held() && stopping == 0; ++jobs) {
    const auto job = ask(server, "LINDEX jobs:%s 0", customer);  // The job stays in the list until it is done.
    if (!job) break;
    std::cout << "begins " << customer << ' ' << *job << std::endl;
    const std::string result = work(*job);
    const auto finished = ask(server, "EVAL %s 3 jobs:%s results:%s customers %s %s %s", std::string{finish}, customer,
                              customer, *job, result, customer);
    std::cout << (finished == "1" ? "finished " : "too late for ") << customer << ' ' << *job << std::endl;
  }
  return jobs > 0;
}

}  // namespace

int main() try {
  std::signal(SIGTERM, [](int) { stopping = 1; });
  const char* from_environment = std::getenv("REDLEASE_URL");
  const std::string url = from_environment != nullptr ? from_environment : "redis://127.0.0.1:6379";
  redlease::Client redis{url};
  const redlease::Endpoint at = redlease::parse_endpoint(url);
  // Without a timeout, a server that no longer answers would block this consumer for ever, and with it the customer
  // whose lease it holds.
  constexpr timeval limit{5, 0};
  const std::unique_ptr<redisContext, decltype(&redisFree)> server{
      at.path.empty() ? redisConnectWithTimeout(at.host.c_str(), at.port, limit)
                      : redisConnectUnixWithTimeout(at.path.c_str(), limit),
      redisFree};
  if (!server || server->err != 0) throw std::runtime_error("cannot connect to " + at.display);
  redisSetTimeout(server.get(), limit);
  if (at.path.empty()) redisEnableKeepAlive(server.get());  // so that no firewall forgets the connection during a job

  ask(server.get(), "SELECT %s", std::to_string(at.db));
  while (stopping == 0) {
    if (const auto customer = ask(server.get(), "SRANDMEMBER customers")) {
      const redlease::AcquireResult result = redis.try_acquire("customer:" + *customer, {.ttl = 5s});
      // If the acquire has failed for another reason than a busy lease, *result throws.
      if (!result.busy() && serve(server.get(), *customer, *result)) continue;
    }
    std::this_thread::sleep_for(50ms);  // There are no jobs, or another consumer is serving this customer.
  }
  return EXIT_SUCCESS;
} catch (const std::exception& error) {  // A Redis command or an acquire has failed.
  std::cerr << error.what() << '\n';
  return EXIT_FAILURE;
}
