# The tool as one static binary with TLS, for `scripts/package static`. This project surrounds redlease's own and gives it static
# dependencies. It needs glibc 2.34 or newer, which resolves host names without loading a module.
cmake_minimum_required(VERSION 4.4)
project(redlease_static_tool LANGUAGES CXX)

set(CMAKE_FIND_LIBRARY_SUFFIXES .a)
set(OPENSSL_USE_STATIC_LIBS ON)
find_library(hiredis_LIBRARY hiredis REQUIRED)  # hiredis' own CMake package would name the shared library
# Debian has no static fmt.
find_path(fmt_INCLUDE_DIR fmt/format.h REQUIRED)
add_library(fmt::fmt INTERFACE IMPORTED)
target_include_directories(fmt::fmt INTERFACE ${fmt_INCLUDE_DIR})
target_compile_definitions(fmt::fmt INTERFACE FMT_HEADER_ONLY)

set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 24)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
add_compile_options(-fstack-protector-strong)
set(REDLEASE_BUILD_TOOL ON)
set(REDLEASE_TLS ON)
add_subdirectory(../.. project EXCLUDE_FROM_ALL)

add_executable(static_tool ../../src/cli/main.cpp host_lookup.cpp)
target_link_libraries(static_tool PRIVATE redlease_tool_parts)
target_link_options(static_tool PRIVATE -static-pie -s LINKER:-z,relro,-z,now)
# A libstdc++ that was built for a glibc before 2.34, as conda-forge's is, has only weak references to these functions. The linker
# would leave them out, and the tool would crash when it calls one.
foreach(function cond_broadcast cond_destroy cond_signal cond_wait create detach getspecific join key_create key_delete
    mutex_lock mutex_unlock once rwlock_rdlock rwlock_unlock rwlock_wrlock setspecific)
  target_link_options(static_tool PRIVATE LINKER:--undefined=pthread_${function})
endforeach()
target_link_options(static_tool PRIVATE LINKER:--undefined=sched_yield)
set_target_properties(static_tool PROPERTIES OUTPUT_NAME redlease CXX_EXTENSIONS OFF UNITY_BUILD OFF)
