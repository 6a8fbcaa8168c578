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

void released_before_the_work(const Client& client) {
  if (client.try_acquire("job").outcome() == AcquireOutcome::acquired) work();  // warning: this is a temporary
  if (client.try_acquire("job").lease()) work();                                // warning: this is a temporary
  if (client.try_acquire("job").lease().has_value()) work();                    // warning: this is a temporary
  if (client.try_acquire("job").lease() != std::nullopt) work();                // warning: this is a temporary
  client.try_acquire("job").lease()->ensure_held();                             // warning: this is a temporary
  if (client.try_acquire("job").busy() == nullptr) work();                      // warning: this is a temporary
  if (client.try_acquire("job").unavailable() == nullptr) work();               // warning: this is a temporary
}
