// cycles SOCKET KIND COUNT: does one kind of work so many times, for scripts/bench count.
#include <redlease/redlease.hpp>
#include <thread>

#include "baseline.hpp"

namespace {

using namespace std::chrono_literals;

// Under valgrind, everything takes fifty times as long.
const redlease::LeaseOptions patient{.ttl = 1h, .op_timeout = 1min};

void take_leases(const redlease::Client& client, bool fenced, int count) {
  redlease::LeaseOptions options = patient;
  options.fenced = fenced;
  for (int i = 0; i < count; ++i) {
    auto lease = client.acquire<redlease::Lease>("order:42", options);
    bench::require(lease.release() == redlease::ReleaseOutcome::released, "a release failed");
  }
}

void take_permits(const redlease::Client& client, int holders, int count) {
  const redlease::SemaphoreOptions one_of_many{.limit = 1'000};
  std::vector<redlease::SemaphoreGuard> others;
  // Early renewals of the other holders would make the count depend on how long the run takes.
  redlease::LeaseOptions quiet = patient;
  quiet.renew_interval = patient.ttl / 3;
  while (std::ssize(others) + 1 < holders) others.emplace_back(client, "gpu", one_of_many, quiet);
  for (int i = 0; i < count; ++i) const redlease::SemaphoreGuard permit(client, "gpu", one_of_many, patient);
}

void try_held_lease(const redlease::Client& client, int count) {
  const auto held = client.acquire<redlease::Lease>("order:42", patient);
  for (int i = 0; i < count; ++i) {
    const auto result = client.try_acquire<redlease::Lease>("order:42", patient);
    bench::require(result.outcome() == redlease::AcquireOutcome::busy, "a held lease was not busy");
  }
}

void renew_lease(const redlease::Client& client, int count) {
  auto lease = client.acquire<redlease::Lease>("order:42", patient);
  for (int i = 0; i < count; ++i) bench::require(lease.renew() == redlease::RenewOutcome::renewed, "a renewal failed");
}

void write_under_guard(const redlease::Client& client, int count) {
  const redlease::LeaseGuard guard(client, "order:42", patient);
  for (int i = 0; i < count; ++i) client.write(guard, {{"HSET", "account:42", "balance", i}}).value();
}

// The records of these updates are deleted in the background, and the Client's destructor waits for that.
void update_string(const redlease::Client& client, int count) {
  const auto add_one = [](const redlease::Replies& old) -> redlease::Commands {
    return {{"SET", "balance:42", old[0].integer_or(0) + 1}};
  };
  for (int i = 0; i < count; ++i) client.update("order:42", {{"GET", "balance:42"}}, add_one, patient).value();
}

// Unlike SET, HSET would revive an expired key, so this update also has to check that its key still exists.
void update_hash(const redlease::Client& client, int count) {
  const auto add_one = [](const redlease::Replies& old) -> redlease::Commands {
    return {{"HSET", "account:42", "balance", old[0].integer_or(0) + 1}};
  };
  for (int i = 0; i < count; ++i) {
    client.update("order:42", {{"HGET", "account:42", "balance"}}, add_one, patient).value();
  }
}

// Two threads take turns. Each holds the lease for long enough that the other has joined the queue by then, so that
// each release is a hand-over. They use the default ttl, since a longer one costs each waiter one more request.
void hand_over(const redlease::Client& client, int count) {
  const redlease::LeaseOptions options{.wait = 1min, .op_timeout = 10s};
  const auto take_turns = [&] {
    for (int turn = 0; turn < count / 2; ++turn) {
      const redlease::LeaseGuard guard(client, "order:42", options);
      std::this_thread::sleep_for(30ms);
    }
  };
  const std::jthread other(take_turns);
  take_turns();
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
  } else if (kind == "busy") {
    try_held_lease(client, count);
  } else if (kind == "renewal") {
    renew_lease(client, count);
  } else if (kind == "write") {
    write_under_guard(client, count);
  } else if (kind == "update:string") {
    update_string(client, count);
  } else if (kind == "update:hash") {
    update_hash(client, count);
  } else if (kind == "hand-over") {
    hand_over(client, count);
  } else if (kind.starts_with("semaphore:")) {
    take_permits(client, std::stoi(kind.substr(kind.find(':') + 1)), count);
  } else {
    bench::require(kind == "lease" || kind == "unfenced", "there is no such kind of work");
    take_leases(client, kind == "lease", count);
  }
}
