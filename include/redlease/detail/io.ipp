// The sources in io/.
#include "redlease/detail/io/helper_pool.ipp"
#include "redlease/detail/io/loop.ipp"
#include "redlease/detail/io/loop_driver.ipp"
#include "redlease/detail/io/resolve.ipp"
#include "redlease/detail/io/signal.ipp"
#include "redlease/detail/io/system.ipp"
#include "redlease/detail/io/task.ipp"
