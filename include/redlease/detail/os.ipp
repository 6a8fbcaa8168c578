// The sources in os/.
#include "redlease/detail/os/fork.ipp"
#include "redlease/detail/os/poll.ipp"
#include "redlease/detail/os/socket.ipp"
#include "redlease/detail/os/thread.ipp"
#include "redlease/detail/os/waker.ipp"
