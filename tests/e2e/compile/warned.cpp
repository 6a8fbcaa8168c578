// Each marked line would let the work run without the lease, so the compiler must warn about it.
#include "redlease/async.hpp"
#include "redlease/redlease.hpp"

using namespace redlease;

void work();

void never_tested(const Client& client) {
  auto guard = client.try_acquire("job");                            // warning: unused variable
  const auto lease = client.try_acquire<Lease>("job");               // warning: unused variable
  auto permit = client.try_acquire(semaphore("gpu", {.limit = 2}));  // warning: unused variable
  auto optional = client.try_acquire("job").lease();                 // warning: unused variable
  work();
}

void never_tested(AsyncResult (*await)()) {
  auto result = await();  // warning: unused variable
  work();
}

void dropped_at_once(const Client& client) {
  client.acquire("job");         // warning: nodiscard
  client.acquire<Lease>("job");  // warning: nodiscard
  client.try_acquire("job");     // warning: nodiscard
  work();
}

void mistaken_for_a_check_that_throws(const LeaseGuard& guard, const Lease& lease, const AcquireResult& result,
                                      const Result<Unit>& pong, const OnceResult& run) {
  guard.held();               // warning: nodiscard
  guard.owns();               // warning: nodiscard
  guard.loss();               // warning: nodiscard
  guard.last_error();         // warning: nodiscard
  lease.held();               // warning: nodiscard
  lease.loss();               // warning: nodiscard
  lease.last_error();         // warning: nodiscard
  result.busy();              // warning: nodiscard
  result.unavailable();       // warning: nodiscard
  result.error();             // warning: nodiscard
  pong.has_value();           // warning: nodiscard
  run.done();                 // warning: nodiscard
  validate(LeaseOptions{});   // warning: nodiscard
  validate(ClientOptions{});  // warning: nodiscard
  validate(OnceOptions{});    // warning: nodiscard
  work();
}

void renewal_ignored(Lease& lease) {
  lease.renew();                // warning: nodiscard
  lease.renew(Millis{60'000});  // warning: nodiscard
  work();
}

void released_before_the_work(const Client& client) {
  if (client.try_acquire("job").outcome() == AcquireOutcome::acquired) work();  // warning: this is a temporary
  if (client.try_acquire("job").lease()) work();                                // warning: this is a temporary
  if (client.try_acquire("job").lease().has_value()) work();                    // warning: this is a temporary
  if (client.try_acquire("job").lease() != std::nullopt) work();                // warning: this is a temporary
  client.try_acquire("job").lease()->ensure_held();                             // warning: this is a temporary
  if (client.try_acquire("job").busy() == nullptr) work();                      // warning: this is a temporary
  if (client.try_acquire("job").unavailable() == nullptr) work();               // warning: this is a temporary
}
