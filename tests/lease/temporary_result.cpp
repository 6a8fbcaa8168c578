// Each lease is released before the work begins, so the compiler must warn of it, and say why.
#include "redlease/client.hpp"

void work();

void careless(const redlease::Client& client) {
  if (client.try_acquire("job").outcome() == redlease::AcquireOutcome::acquired) work();
  if (client.try_acquire("job").lease()) work();
  if (client.try_acquire("job").lease().has_value()) work();
  if (client.try_acquire("job").busy() == nullptr) work();
  if (client.try_acquire("job").unavailable() == nullptr) work();
}
