# Refuses a compiler that cannot build redlease, before the build begins. export.hpp has the rules, for those without CMake too.
try_compile(has_supported_compiler SOURCE_FROM_CONTENT check.cpp "#include <redlease/export.hpp>\nint main() {}"
  CMAKE_FLAGS "-DINCLUDE_DIRECTORIES=${PROJECT_SOURCE_DIR}/include" CXX_STANDARD 23 NO_CACHE OUTPUT_VARIABLE compiler_output)
if(NOT has_supported_compiler)
  string(REGEX MATCH "[^\n]*error[^\n]*" first_error "${compiler_output}")
  message(FATAL_ERROR "redlease needs g++ 16, or clang++ 22 with libstdc++ 16 or libc++ 20. Newer versions work too. Name such a "
    "compiler, as in -DCMAKE_CXX_COMPILER=g++-16, in an empty build folder. docs/install.md says how to get one. "
    "On macOS and FreeBSD, install a newer LLVM.\n"
    "${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}, and says:\n ${first_error}")
endif()
