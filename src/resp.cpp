// One of the parts of the library that are compiled in parallel.
#include "redlease/detail/resp.ipp"
#include "redlease/detail/route.ipp"
