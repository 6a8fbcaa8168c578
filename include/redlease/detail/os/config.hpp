#pragma once
// Whether to use eventfd, ppoll and the flags of socket(2). Other systems get a POSIX fallback. REDLEASE_PORTABLE
// selects it on Linux too, so that it can be tested there.
#if defined(__linux__) && !defined(REDLEASE_PORTABLE)
#define REDLEASE_LINUX_CALLS 1
#else
#define REDLEASE_LINUX_CALLS 0
#endif
