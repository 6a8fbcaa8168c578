#pragma once
// Every public header includes this one before it declares anything.
#if __cplusplus < 202302L || (defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 16)
#error "redlease needs C++23: compile with -std=c++23, and g++ 16 or clang++ 22. For C++17, see docs/cookbook/cpp17.md"
#endif

#include <cstddef>  // defines the macros that tell which standard library this is

// The version of clang++ says nothing about that of its standard library.
#if (defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE < 16) || (defined(_LIBCPP_VERSION) && _LIBCPP_VERSION < 200000)
#error "redlease needs libstdc++ 16 or libc++ 20, or newer: see docs/install.md"
#endif

// Marks the classes and functions that the shared library exports. All other symbols are hidden.
#define REDLEASE_EXPORT [[gnu::visibility("default")]]

// libstdc++'s debug mode changes the layout of its containers, and so of our types that contain one. In that mode, this
// tag gives a type another name for the linker. If only the program or only the library uses the mode, they then fail
// to link, instead of misreading each other's data. We tag the options without which no Client or RedisServer is made.
#if defined(__GLIBCXX__) && defined(_GLIBCXX_DEBUG)
#define REDLEASE_ABI_TAG [[gnu::abi_tag("glibcxx_debug")]]
#else
#define REDLEASE_ABI_TAG
#endif
