// The sources in backend/, without those in redis/ and quorum/.
#include "redlease/detail/backend/backend.ipp"
#include "redlease/detail/backend/backend_factory.ipp"
#include "redlease/detail/backend/blocking.ipp"
#include "redlease/detail/backend/memory/memory_backend.ipp"
#include "redlease/detail/backend/memory/memory_table.ipp"
#include "redlease/detail/backend/withdrawal_queue.ipp"
