# Refuses a compiler that cannot build redlease. The compiler's own errors would not say what to do.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "redlease needs g++ 16 or newer, and ${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}. "
    "Name another compiler with -DCMAKE_CXX_COMPILER=g++-16, in an empty build folder.")
endif()

# The version of clang++ does not tell which standard library it uses, so that library is tried.
include(CheckCXXSourceCompiles)
block()
  set(CMAKE_CXX_STANDARD 23)
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  check_cxx_source_compiles("#include <format>\n#include <stop_token>\nstd::stop_source source;" REDLEASE_HAS_STANDARD_LIBRARY)
endblock()
if(NOT REDLEASE_HAS_STANDARD_LIBRARY)
  unset(REDLEASE_HAS_STANDARD_LIBRARY CACHE)  # so that the next run looks again
  message(FATAL_ERROR "redlease needs std::format and std::stop_token, and this compiler's standard library lacks one of them. "
    "Use libstdc++ 16 or libc++ 20, or newer. On macOS and FreeBSD, install a newer LLVM.")
endif()
