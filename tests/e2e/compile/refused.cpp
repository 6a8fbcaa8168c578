// Each marked line misuses the API, and must fail to compile with the error that its comment names.
#include "redlease/async.hpp"
#include "redlease/redlease.hpp"

using namespace redlease;

void work(...);

void released_before_the_work(const Client& client, const Target<SemaphoreGuard>& gpu) {
  if (client.try_acquire("job")) work();                           // error: deleted
  if (!client.try_acquire("job").error().code) work();             // error: deleted
  if (client.acquire("job").held()) work();                        // error: deleted
  if (!client.acquire("job").loss()) work();                       // error: deleted
  if (!client.acquire<Lease>("job").loss()) work();                // error: deleted
  if (!client.acquire("job").last_error().code) work();            // error: deleted
  if (!client.acquire<Lease>("job").last_error().code) work();     // error: deleted
  if (!client.acquire("job").grants().empty()) work();             // error: deleted
  work(client.acquire("job").deadline());                          // error: deleted
  work(client.acquire<Lease>("job").deadline());                   // error: deleted
  work(client.acquire<Lease>("job").remaining());                  // error: deleted
  work(client.acquire("job").token().str().c_str());               // error: deleted
  work(client.acquire<Lease>("job").token().str().c_str());        // error: deleted
  client.acquire("job").ensure_held();                             // error: deleted
  work(client.acquire("job").fencing_token());                     // error: deleted
  work(client.acquire<Lease>("job").fencing_token().has_value());  // error: deleted
  work(client.acquire("job").stop_token().stop_requested());       // error: deleted
  work(client.acquire(gpu).slot().has_value());                    // error: deleted
  work(client.acquire(gpu).fencing_token());                       // error: deleted
  work(client.acquire(shared_lease("a")).fencing_token());         // error: deleted
  work(client.acquire(multi_lease("a", "b")).fencing_token("a"));  // error: deleted
}

void holder_of_another_kind(const Client& client) {
  (void)client.acquire<Lease>(multi_lease("a", "b"));   // error: no matching
  (void)client.acquire<LeaseGuard>(shared_lease("a"));  // error: no matching
  (void)client.try_acquire<SemaphoreGuard>("gpu");      // error: no matching
}

void for_the_library_only(const std::vector<LeaseKey>& names, Guard reader) {
  const Target<Lease> two_names_for_one_lease(names, Share{});   // error: private
  const LeaseGuard writer(detail::OfKind{}, std::move(reader));  // error: protected
  (void)AcquireResult(detail::AcquireFailure{});                 // error: private
}

void chain_that_would_drop_the_error(const Result<bool>& result) {
  (void)result.and_then([](bool) { work(); });            // error: no matching
  (void)result.and_then([](bool same) { return same; });  // error: no matching
}

void time_without_a_unit(LeaseOptions& options) {
  options.ttl = 30;   // error: no match|no viable
  options.wait = 30;  // error: no match|no viable
}

void result_without_try(const AsyncClient& leases) {
  (void)leases.acquire("job");  // error: no member named
}
