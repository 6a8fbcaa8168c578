// Compiles the backend for one server, Sentinel and Cluster, which is large enough for a file of its own.
#include "redlease/detail/backend/redis.ipp"
