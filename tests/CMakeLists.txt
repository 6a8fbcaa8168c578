cmake_minimum_required(VERSION 4.4)
# A unity build compiles several test files together, so a local name in one may shadow a global name of another.
if(CMAKE_UNITY_BUILD)
  add_compile_options(-Wno-shadow $<$<CXX_COMPILER_ID:GNU>:-Wshadow=local>)
endif()
# Under ThreadSanitizer, only the library is optimized, so that it meets the tests' timeouts. The tests themselves build much faster
# without optimization.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  add_compile_options(-O0)
endif()
# The presets' -g1 gives backtraces their line numbers. In the tests themselves, only the reports of sanitizers need those, since a
# failed check prints its own line.
if(CMAKE_CXX_FLAGS_DEBUG STREQUAL "-g1" AND NOT REDLEASE_TEST_ASAN AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  add_compile_options(-g0)
endif()
find_package(GTest REQUIRED)
if(NOT tls_libraries)
  message(FATAL_ERROR "redlease's tests need OpenSSL. Install it, or set REDLEASE_BUILD_TESTS=OFF.")
endif()
include(GoogleTest)
# Use a faster linker if there is one, because the default linker takes a tenth of the build's time. Builds with a sanitizer keep
# the linker that their compiler expects.
include(CheckLinkerFlag)
foreach(linker mold lld gold)
  check_linker_flag(CXX -fuse-ld=${linker} REDLEASE_HAS_${linker})
  if(REDLEASE_HAS_${linker} AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    add_link_options(-fuse-ld=${linker})
    break()
  endif()
endforeach()

set(left_out "")
if(NOT REDLEASE_TEST_ALL)
  set(left_out "Left out: the optional tests (Asio, package, peers, cookbook, dashboard, terminal, long). \
scripts/test --all or -DREDLEASE_TEST_ALL=ON adds them.")
endif()
if(REDLEASE_BUILD_TOOL AND NOT TARGET redlease_tool)
  string(APPEND left_out " The tool is neither built nor tested: it needs CLI11 and nlohmann_json.")
endif()
file(WRITE ${PROJECT_BINARY_DIR}/CTestCustom.cmake "set(CTEST_CUSTOM_POST_TEST [[echo \"${left_out}\"]])\n")

# The tests use internal symbols, which the shared library does not export. So in a shared build they link their own copy of the
# library, which exports everything. That copy is shared too, so that `scripts/mutants --io` can rebuild a part of it without
# linking the tests again.
get_target_property(library_type redlease TYPE)
if(library_type STREQUAL "SHARED_LIBRARY")
  # Compile the .ipp files directly, in small unity groups, so that little is recompiled when a mutant changes one of them.
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/redlease/detail/*.ipp)
  list(FILTER sources EXCLUDE REGEX "/detail/([a-z]+|backend/redis|backend/quorum)\\.ipp$")  # these only include other .ipp files
  set_source_files_properties(${sources} PROPERTIES LANGUAGE CXX)
  add_library(redlease_whole SHARED ${sources})
  target_include_directories(redlease_whole PUBLIC ${PROJECT_SOURCE_DIR}/include)
  target_compile_features(redlease_whole PUBLIC cxx_std_23)
  target_link_libraries(redlease_whole PUBLIC fmt::fmt hiredis::hiredis OpenSSL::SSL Threads::Threads)
  set_target_properties(redlease_whole PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 4)
  add_library(redlease::under_test ALIAS redlease_whole)
else()
  add_library(redlease::under_test ALIAS redlease)
endif()

set(REDLEASE_TEST_FOLDERS "" CACHE STRING "The folders below tests to build, such as unit/io;integration. Empty: all of them")
foreach(folder IN LISTS REDLEASE_TEST_FOLDERS)
  if(NOT EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    message(FATAL_ERROR "REDLEASE_TEST_FOLDERS names tests/${folder}, but there is no such folder.")
  endif()
endforeach()

include(functions.cmake)
add_subdirectory(framework)  # the other folders link its libraries, so it is always added
add_test_folders()
if(REDLEASE_TEST_ASAN)
  include(asan.cmake)
endif()
