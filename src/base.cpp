// One of the parts of the library that are compiled in parallel.
#include "redlease/detail/base.ipp"
#include "redlease/detail/io.ipp"
#include "redlease/detail/os.ipp"
#include "redlease/detail/plan.ipp"
