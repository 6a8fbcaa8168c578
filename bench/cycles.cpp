// cycles SOCKET KIND COUNT: acquires and releases a free name so many times, for scripts/bench count.
#include <redlease/redlease.hpp>

#include "baseline.hpp"

namespace {

using namespace std::chrono_literals;

// Under valgrind, everything takes fifty times as long.
const redlease::LeaseOptions patient{.ttl = 1h, .op_timeout = 1min};

void take_leases(const redlease::Client& client, bool fenced, int count) {
  redlease::LeaseOptions options = patient;
  options.fenced = fenced;
  for (int i = 0; i < count; ++i) {
    redlease::Lease lease = client.acquire<redlease::Lease>("order:42", options);
    bench::require(lease.release() == redlease::ReleaseOutcome::released, "a release failed");
  }
}

void take_permits(const redlease::Client& client, int holders, int count) {
  const redlease::SemaphoreOptions one_of_many{.limit = 1'000};
  std::vector<redlease::SemaphoreGuard> others;
  while (std::ssize(others) + 1 < holders) others.emplace_back(client, "gpu", one_of_many, patient);
  for (int i = 0; i < count; ++i) const redlease::SemaphoreGuard permit(client, "gpu", one_of_many, patient);
}

}  // namespace

int main(int argc, char** argv) {
  bench::require(argc == 4, "usage: cycles SOCKET KIND COUNT");
  const std::string socket = argv[1], kind = argv[2];
  const int count = std::stoi(argv[3]);
  const redlease::Client client("unix://" + socket);
  if (kind == "plain") {  // the floor: its requests are encoded only once
    bench::Connection connection(socket);
    const bench::Cycle cycle = bench::plain_lock(connection, "order:42");
    for (int i = 0; i < count; ++i) bench::replay(connection, cycle);
  } else if (kind == "guard") {
    for (int i = 0; i < count; ++i) const redlease::LeaseGuard guard(client, "order:42", patient);
  } else if (kind.starts_with("semaphore:")) {
    take_permits(client, std::stoi(kind.substr(kind.find(':') + 1)), count);
  } else {
    take_leases(client, kind == "lease", count);
  }
}
