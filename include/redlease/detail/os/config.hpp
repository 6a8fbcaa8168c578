#pragma once
// REDLEASE_LINUX_CALLS tells the files of this folder whether to use calls that not every system has, such as eventfd
// and ppoll, or their portable replacements. Defining REDLEASE_PORTABLE selects the replacements on Linux too, so that
// they can be tested there.
#if defined(__linux__) && !defined(REDLEASE_PORTABLE)
#define REDLEASE_LINUX_CALLS 1
#else
#define REDLEASE_LINUX_CALLS 0
#endif
