#pragma once
// Every public header includes this one before it declares anything.
#if __cplusplus < 202002L
#error "redlease needs C++20: compile with -std=c++20, and g++ 11 or clang++ 14 or newer"
#endif

// Names what the shared library shows; everything else in it is hidden.
#define REDLEASE_EXPORT [[gnu::visibility("default")]]
