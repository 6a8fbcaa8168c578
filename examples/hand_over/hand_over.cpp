// One process acquires a lease, and passes its owner token to another process, which does the work. The first process
// stops using the lease, so there is still only one holder.
#include <sys/wait.h>

#include <chrono>
#include <print>
#include <redlease/redlease.hpp>

#include "example.hpp"

using namespace std::chrono_literals;

namespace {

constexpr const char* key = "example:import";

int take_over(const std::string& token) {
  redlease::Client redis{server_url()};
  redlease::Lease lease = redis.adopt(key, redlease::OwnerToken(token), {.ttl = 30s, .label = "importer"});
  expect(!lease.held(), "before the server has confirmed it, an adopted lease is not held");
  expect(lease.renew() == redlease::RenewOutcome::renewed, "the server confirms it");
  std::println("importer:  holds it for another {} ms", lease.remaining().count());
  expect(lease.fencing_token().has_value(), "the fence came along");
  return lease.release() == redlease::ReleaseOutcome::released ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2) return take_over(argv[1]);

  redlease::Client redis{server_url()};
  auto lease = redis.acquire<redlease::Lease>(key, {.ttl = 30s, .wait = 5s, .label = "scheduler"});
  std::println("scheduler: has the lease and hands it over");

  const std::string token = lease.token().str();
  lease.abandon();  // From here on, this process neither renews nor releases the lease.
  expect(!lease.held(), "the giver no longer holds it");

  // Other users of this machine can see a process's arguments. If that matters, pass the token through a pipe.
  const pid_t importer = spawn_self({token});
  int status = -1;
  expect(::waitpid(importer, &status, 0) == importer && status == 0, "the importer did its work");
  expect(!redis.inspect(key).value().held, "and released the lease");
  std::println("scheduler: the importer is done and the lease is free");
}
