#pragma once
// Every public header includes this one before it declares anything.
#if __cplusplus < 202002L
#error \
    "redlease needs C++20: compile with -std=c++20, and g++ 11 or clang++ 14 or newer. For C++17, see docs/cookbook/cpp17.md"
#endif

// Marks the classes and functions that the shared library exports. All other symbols are hidden.
#define REDLEASE_EXPORT [[gnu::visibility("default")]]
