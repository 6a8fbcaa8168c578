// These are uses of the API that a newcomer would write. They must compile without a warning.
#include <algorithm>
#include <array>
#include <concepts>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "redlease/async.hpp"
#include "redlease/redlease.hpp"

using namespace redlease;
using namespace std::chrono_literals;

void work();

void acquires(const Client& client, const std::stop_token& stop) {
  auto lease = client.acquire("job", {.wait = 5s});
  static_assert(std::same_as<decltype(lease), LeaseGuard>);
  work();
  if (auto result = client.try_acquire("other", {.wait = 5s}, stop); result) work();
  if (auto result = client.try_acquire("other")) result->ensure_held();
  if (auto kept = client.try_acquire("other").lease(); kept != std::nullopt) (*kept).ensure_held();
  static_assert(std::same_as<decltype(client.try_acquire("job")), AcquireResult>);
  static_assert(std::same_as<decltype(client.acquire<LeaseGuard>("job")), LeaseGuard>);
  static_assert(std::same_as<decltype(client.acquire<Lease>("job")), Lease>);
  static_assert(std::same_as<decltype(client.acquire<Guard>(shared_lease("job"))), Guard>);
  static_assert(std::same_as<decltype(client.acquire(shared_lease("job"))), SharedLeaseGuard>);
}

void renews_by_hand(Lease& lease) {
  if (lease.renew(10min) == RenewOutcome::renewed) work();
  (void)lease.renew();
  if (lease.held()) work();
  lease.release();
}

void times(LeaseOptions& options, std::chrono::steady_clock::time_point deadline) {
  const auto left = deadline - std::chrono::steady_clock::now();
  options = {.wait = left};
  if (left < options.wait) options.wait = left;
  options = {.wait = 1.5s};
  options = {.wait = std::chrono::seconds::max()};
  options.ttl = std::min(options.ttl, 500ms);
  options.wait = forever;
}

void several_names(const Client& client, const std::set<std::string>& set, std::span<const std::string_view> span) {
  const std::array<const char*, 2> array{"a", "b"};
  const MultiLeaseGuard of_set{client, set};
  const MultiLeaseGuard of_span{client, span, {.wait = 5s}};
  const MultiLeaseGuard of_array{client, array};
  const MultiLeaseGuard of_temporary{client, std::vector<std::string>{"a", "b"}};
  const MultiLeaseGuard of_list{client, {"a", "b"}};
  const auto of_target = client.acquire(multi_lease(set));
}

void job_without_an_exit_code(const Client& client, const std::stop_token& stop) {
  const auto job = [](const LeaseGuard&, const RunRecord&) { work(); };
  (void)run_once(client, "job", {.period = 24h}, job);
  (void)run_once(client, "job", {.period = 24h}, {.wait = 1min}, job, stop);
  (void)run_once(client, "job", {.period = 24h}, work);
  (void)run_once(client, "job", {.period = 24h}, &work);
  (void)run_once(client, "job", {.period = 24h}, [](const Guard& guard) { guard.ensure_held(); });
}

void asynchronous_options(const AsyncClient& leases, const LeaseOptions& shared, const std::string& id) {
  leases.try_acquire("job", {.label = "order " + id, .on_lost = [](LossCause) {}}, [](AsyncResult) {});
  leases.try_acquire("job", shared, [](AsyncResult) {});
}
