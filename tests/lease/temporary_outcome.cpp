// The lease is released before the work begins, so the compiler must warn of this, and say why.
#include "redlease/client.hpp"

void work();

void careless(const redlease::Client& client) {
  if (client.try_acquire("job").outcome() == redlease::AcquireOutcome::acquired) work();
}
