cmake_minimum_required(VERSION 4.4)

# Without a build type, nothing would be optimized. project() takes this default only if neither the cache nor the environment has
# a type, and never with a multi-config generator. An empty type in the cache counts as a choice too.
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  set(CMAKE_BUILD_TYPE_INIT Release)
endif()

include(cmake/version.cmake)
project(redlease VERSION ${version} LANGUAGES CXX DESCRIPTION "Leases on Redis and Valkey")

if(NOT UNIX)
  message(FATAL_ERROR "redlease needs a POSIX system, and this is ${CMAKE_SYSTEM_NAME}.")
endif()
# redlease has no modules. A scan for them takes time, and a source that is scanned cannot be compiled in a group.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
include(cmake/check_compiler.cmake)

# Only the library is portable. The tool and the test kit need Linux, and so does all that uses them.
set(top_level_on_linux OFF)
if(PROJECT_IS_TOP_LEVEL AND CMAKE_SYSTEM_NAME STREQUAL "Linux")
  set(top_level_on_linux ON)
endif()

# By default only what a user installs is built. The scripts and their presets turn the rest on.
option(REDLEASE_BUILD_TESTS "Build redlease's tests" OFF)
option(REDLEASE_TEST_ALL "Add the tests that take long or need further packages" OFF)
option(REDLEASE_TEST_ASAN "Link some test programs to a copy of the library with AddressSanitizer" OFF)
option(REDLEASE_BUILD_BENCH "Build redlease's benchmarks" OFF)
option(REDLEASE_BUILD_EXAMPLES "Build redlease's examples" OFF)
option(REDLEASE_INSTALL "Install redlease" ${PROJECT_IS_TOP_LEVEL})
option(REDLEASE_PORTABLE "Use the POSIX fallback of other systems on Linux too" OFF)
option(REDLEASE_ASSERTIONS "Check the library's internal rules, and abort if one is broken" OFF)
# AUTO goes without what is missing; ON makes that an error.
if(top_level_on_linux)
  set(tool_default AUTO)
else()
  set(tool_default OFF)
endif()
set(REDLEASE_BUILD_TOOL ${tool_default} CACHE STRING "Build the redlease tool: ON, OFF or AUTO")
set(REDLEASE_TLS AUTO CACHE STRING "Support rediss://, which needs OpenSSL: ON, OFF or AUTO")
set_property(CACHE REDLEASE_BUILD_TOOL REDLEASE_TLS PROPERTY STRINGS AUTO ON OFF)
if(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  if(REDLEASE_BUILD_TOOL STREQUAL "AUTO")
    set(REDLEASE_BUILD_TOOL OFF)
  endif()
  foreach(part TOOL TESTS BENCH EXAMPLES)
    if(REDLEASE_BUILD_${part})
      message(FATAL_ERROR "REDLEASE_BUILD_${part} needs Linux, and this is ${CMAKE_SYSTEM_NAME}. Set it to OFF.")
    endif()
  endforeach()
endif()

if(PROJECT_IS_TOP_LEVEL)
  # For each source alone, the compiler would mostly read the same headers and instantiate the same templates again. So sources are
  # compiled in groups, unless the user has chosen otherwise.
  if(NOT DEFINED CMAKE_UNITY_BUILD)
    set(CMAKE_UNITY_BUILD ON)
  endif()
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 32 CACHE STRING "Sources in a group")
  # By default g++ collects its garbage from 128 MB on, which costs a tenth of its time.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=524288>)
  # Without optimization, it would compile a function for each use of std::move and its like with another type.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-ffold-simple-inlines>)
endif()

find_package(Threads REQUIRED)
include(cmake/use_hiredis.cmake)
redlease_use_hiredis()
if(redlease_hiredis_error)
  message(FATAL_ERROR "${redlease_hiredis_error}")
endif()
message(STATUS "redlease uses hiredis ${hiredis_VERSION}")
if(NOT TARGET fmt::fmt)  # a project around this one may have its own
  find_package(fmt 9 REQUIRED)
endif()
set(tls_libraries "")
set(tls_definitions REDLEASE_NO_TLS)
if(REDLEASE_TLS)
  if(REDLEASE_TLS STREQUAL "AUTO")
    find_package(OpenSSL 3.0)
  else()
    find_package(OpenSSL 3.0 REQUIRED)
  endif()
  if(OpenSSL_FOUND)
    set(tls_libraries OpenSSL::SSL OpenSSL::Crypto)
    set(tls_definitions "")
  else()
    message(WARNING "redlease is built without TLS, since OpenSSL was not found: programs cannot use rediss:// URLs. "
      "Install libssl-dev (Debian, Ubuntu) or openssl-devel, or set REDLEASE_TLS=OFF if you need no TLS.")
  endif()
endif()

if(REDLEASE_PORTABLE)
  add_compile_definitions(REDLEASE_PORTABLE)
endif()
if(REDLEASE_ASSERTIONS)
  add_compile_definitions(REDLEASE_ASSERTIONS)
endif()

include(cmake/embed_lua.cmake)

add_library(redlease)
add_library(redlease::redlease ALIAS redlease)
# There is one source file for each layer. They make two groups of about the same size: the upper layers, and the lower ones.
target_sources(redlease PRIVATE
  src/data.cpp src/lease.cpp src/background.cpp src/backend.cpp src/quorum.cpp src/plan.cpp
  src/redis.cpp src/route.cpp src/resp.cpp src/io.cpp src/base.cpp src/os.cpp)
target_include_directories(redlease PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
target_compile_features(redlease PUBLIC cxx_std_23)
# hiredis comes first, because the include folder of fmt or OpenSSL may have the headers of another hiredis.
target_link_libraries(redlease PRIVATE hiredis::hiredis)
# cmake/redlease-config.cmake.in defines redlease::fmt.
target_link_libraries(redlease PRIVATE $<BUILD_INTERFACE:fmt::fmt> $<INSTALL_INTERFACE:redlease::fmt>)
target_link_libraries(redlease PRIVATE ${tls_libraries} PUBLIC Threads::Threads)
target_compile_definitions(redlease PRIVATE ${tls_definitions} INTERFACE REDLEASE_LIBRARY)
set_target_properties(redlease PROPERTIES
  UNITY_BUILD_BATCH_SIZE 6
  CXX_EXTENSIONS OFF
  POSITION_INDEPENDENT_CODE ON
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON
  VERSION ${PROJECT_VERSION}
  SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
  target_compile_options(redlease PRIVATE -fno-semantic-interposition -fno-plt)  # calls need no table of stubs
endif()
if(BUILD_SHARED_LIBS AND CMAKE_SYSTEM_NAME MATCHES "Linux|FreeBSD")  # other linkers lack these options
  # Visibility alone lets through what std instantiates and what a static hiredis brings along.
  target_link_options(redlease PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/cmake/exports.map)
  set_property(TARGET redlease PROPERTY LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/cmake/exports.map)
  # Its own calls need not go through a table for symbols that a program might replace.
  target_link_options(redlease PRIVATE LINKER:-Bsymbolic-functions)
endif()

# The library as one file, without the settings above. cmake/redlease-config.cmake.in defines the same for an installation.
add_library(redlease_source STATIC EXCLUDE_FROM_ALL include/redlease/src.cpp)
add_library(redlease::source ALIAS redlease_source)
target_include_directories(redlease_source PUBLIC include)
target_compile_features(redlease_source PUBLIC cxx_std_23)
target_compile_definitions(redlease_source PUBLIC ${tls_definitions} $<$<BOOL:${REDLEASE_PORTABLE}>:REDLEASE_PORTABLE>)
target_link_libraries(redlease_source PUBLIC hiredis::hiredis fmt::fmt ${tls_libraries} Threads::Threads)
set_target_properties(redlease_source PROPERTIES POSITION_INDEPENDENT_CODE ON EXPORT_COMPILE_COMMANDS OFF)

# Code whose speed does not matter compiles twice as fast with -Og as with -O3. But flags that a user or a packager has chosen apply
# to all code.
set(light_optimization "")
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_FLAGS STREQUAL "" AND CMAKE_CXX_FLAGS_RELEASE STREQUAL "-O3 -DNDEBUG")
  set(light_optimization $<$<CONFIG:Release>:-Og>)
endif()

if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
  add_subdirectory(src/testing)
endif()

if(REDLEASE_INSTALL)
  include(cmake/install.cmake)
endif()
if(REDLEASE_BUILD_TOOL)
  add_subdirectory(src/cli)
endif()
if(REDLEASE_INSTALL AND top_level_on_linux)
  include(cmake/packages.cmake)
endif()
# A top-level build needs this even without tests, so that ctest gets as far as the advice of cmake/summary.cmake.
if(PROJECT_IS_TOP_LEVEL OR REDLEASE_BUILD_TESTS OR REDLEASE_BUILD_EXAMPLES)
  enable_testing()
endif()
if(REDLEASE_BUILD_TESTS)
  add_subdirectory(tests)
endif()
if(REDLEASE_BUILD_EXAMPLES)
  add_subdirectory(examples)
endif()
if(REDLEASE_BUILD_BENCH)
  add_subdirectory(bench)
endif()
if(PROJECT_IS_TOP_LEVEL)
  include(cmake/summary.cmake)
endif()
