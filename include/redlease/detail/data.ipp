// The sources in data/.
#include "redlease/detail/data/command_check.ipp"
#include "redlease/detail/data/if_held.ipp"
