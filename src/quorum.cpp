// One of the parts of the library that are compiled in parallel.
#include "redlease/detail/backend/quorum.ipp"
