// Five servers keep a lease together. Two of them are killed while a job works under it, and the job goes on.
#include <signal.h>
#include <sys/types.h>

#include <chrono>
#include <print>
#include <redlease/redlease.hpp>
#include <sstream>
#include <thread>
#include <vector>

#include "example.hpp"

using namespace std::chrono_literals;

namespace {

constexpr const char* key = "example:payroll";
constexpr redlease::Millis ttl = 3s;

// By default, a server grants nothing in its first minute, because it may have restarted and forgotten who holds a
// lease. This example turns that quarantine off, since its servers are new. Do not turn it off in production.
const redlease::ClientOptions fresh_servers{.quarantine = redlease::Millis(0)};

std::vector<pid_t> server_processes() {
  const char* pids = std::getenv("REDLEASE_SERVER_PID");
  std::istringstream words(pids != nullptr ? pids : "");
  std::vector<pid_t> all;
  for (pid_t pid = 0; words >> pid;) all.push_back(pid);
  expect(all.size() == 5, "run by examples/common/with_server --servers 5, with servers that it may kill");
  return all;
}

redlease::FencingToken pay_everybody(const std::vector<pid_t>& servers) {
  redlease::Client quorum{server_url(), fresh_servers};
  const auto lease = quorum.acquire(key, {.ttl = ttl, .label = "first worker"});
  std::println("first worker:  has the lease, with fence {}", lease.fencing_token());

  // The work takes longer than the ttl. So the lease lasts only if the remaining servers renew it.
  constexpr int batches = 10;
  for (int batch = 1; batch <= batches; ++batch) {
    lease.ensure_held();  // throws if the lease was lost
    std::println("first worker:  pays batch {} of {}", batch, batches);
    std::this_thread::sleep_for(ttl / 6);
    if (batch != 2) continue;
    for (const pid_t server : {servers[0], servers[3]}) expect(::kill(server, SIGKILL) == 0, "a server is killed");
    std::println("               two of the five servers are killed; three are still a majority");
  }
  expect(lease.held(), "the lease outlasts two of its five servers");
  std::println("first worker:  is done and releases the lease");
  return lease.fencing_token();
}

}  // namespace

int main() {
  const redlease::FencingToken first = pay_everybody(server_processes());

  redlease::Client quorum{server_url(), fresh_servers};
  const auto lease = quorum.acquire(key, {.ttl = ttl, .wait = 10s, .label = "second worker"});
  std::println("second worker: has the lease, with fence {}", lease.fencing_token());
  expect(lease.fencing_token() > first, "the next holder has a higher fence");
  std::println("               its fence is higher, so a database can refuse what the first may still send");
}
