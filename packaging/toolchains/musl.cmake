# Builds for Linux with musl on x86-64. `scripts/compat musl` uses this file. Debian has only a C compiler for musl, so C++ is
# compiled by zig, which brings clang++ and libc++. The environment variable ZIG names that program, and REDLEASE_TARGET_ROOT
# names the folder in which the dependencies are installed.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR x86_64)
set(CMAKE_C_COMPILER musl-gcc)
set(CMAKE_CXX_COMPILER ${CMAKE_CURRENT_LIST_DIR}/musl-clang++)
set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)  # zig does not take the options with which CMake makes them
set(CMAKE_LINK_DEPENDS_USE_LINKER OFF)  # zig's linker has no option --dependency-file

# zig would ask musl for thread stacks of many megabytes, which would hide overflows. This is musl's own default.
set(CMAKE_EXE_LINKER_FLAGS_INIT "-Wl,-z,stack-size=131072")

# The programs run on this machine as they are.
set(CMAKE_CROSSCOMPILING_EMULATOR env)

set(CMAKE_FIND_ROOT_PATH $ENV{REDLEASE_TARGET_ROOT})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
