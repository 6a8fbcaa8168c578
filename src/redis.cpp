// One of the parts of the library that are compiled in parallel.
#include "redlease/detail/backend/redis.ipp"
#include "redlease/detail/backend.ipp"
