// Compiles the backend for a quorum, which is large enough for a file of its own.
#include "redlease/detail/backend/quorum.ipp"
