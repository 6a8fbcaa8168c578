cmake_minimum_required(VERSION 3.25)
if(CMAKE_UNITY_BUILD)  # a group has the names of several tests
  add_compile_options(-Wno-shadow $<$<CXX_COMPILER_ID:GNU>:-Wshadow=local>)
endif()
find_package(GTest REQUIRED)
if(NOT tls_libraries)
  message(FATAL_ERROR "redlease's tests need OpenSSL. Install it, or set REDLEASE_BUILD_TESTS=OFF.")
endif()
include(GoogleTest)
# The default linker took a tenth of the build's time. Sanitizers keep the one that their compiler expects.
include(CheckLinkerFlag)
foreach(linker mold lld gold)
  check_linker_flag(CXX -fuse-ld=${linker} REDLEASE_HAS_${linker})
  if(REDLEASE_HAS_${linker} AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    add_link_options(-fuse-ld=${linker})
    break()
  endif()
endforeach()
add_subdirectory(package)

set(left_out "")
if(NOT REDLEASE_TEST_ALL)
  set(left_out "Left out: the optional tests (Asio, package, peers, cookbook, dashboard, terminal, long). \
scripts/test --all or -DREDLEASE_TEST_ALL=ON adds them.")
endif()
if(REDLEASE_BUILD_TOOL AND NOT TARGET redlease_tool)
  string(APPEND left_out " The tool is neither built nor tested: it needs CLI11 and nlohmann_json.")
endif()
file(WRITE ${PROJECT_BINARY_DIR}/CTestCustom.cmake "set(CTEST_CUSTOM_POST_TEST [[echo \"${left_out}\"]])\n")

# Tests reach behind the public names, which is all that a shared library shows: then they get one of their own that shows
# everything. It is shared too, so that `scripts/mutants --io` can change a part of it without linking the tests again.
get_target_property(library_type redlease TYPE)
if(library_type STREQUAL "SHARED_LIBRARY")
  # From the single sources, in small groups, so that a mutant is quick to compile.
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/redlease/detail/*.ipp)
  list(FILTER sources EXCLUDE REGEX "/detail/([a-z]+|backend/redis|backend/quorum)\\.ipp$")  # the lists of sources
  set_source_files_properties(${sources} PROPERTIES LANGUAGE CXX)
  add_library(redlease_whole SHARED ${sources})
  target_include_directories(redlease_whole PUBLIC ${PROJECT_SOURCE_DIR}/include)
  target_compile_features(redlease_whole PUBLIC cxx_std_20)
  target_link_libraries(redlease_whole PUBLIC fmt::fmt hiredis::hiredis OpenSSL::SSL Threads::Threads)
  set_target_properties(redlease_whole PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 4)
  add_library(redlease::under_test ALIAS redlease_whole)
else()
  add_library(redlease::under_test ALIAS redlease)
endif()
add_subdirectory(support)

# The headers that most tests include, compiled once: reading them was a third of the time that building the tests took.
# A test includes what it uses all the same.
add_library(redlease_test_main OBJECT support/main.cpp)
target_include_directories(redlease_test_main PRIVATE .)
target_link_libraries(redlease_test_main PRIVATE redlease::under_test fmt::fmt GTest::gtest)
target_precompile_headers(redlease_test_main PRIVATE
  <fmt/format.h> <gtest/gtest.h> <redlease/redlease.hpp> <future> <map> <set> <sstream>
  <algorithm> <array> <atomic> <chrono> <condition_variable> <filesystem> <fstream> <functional> <memory> <mutex> <optional>
  <random> <stop_token> <string> <string_view> <thread> <variant> <vector>)

# redlease_test(name source...): one GoogleTest program.
# redlease_test(name VIRTUAL_TIME source... [REAL_TIME pattern...]): it runs on the simulated kernel, where RedisServer is
# simulated too (see sim/). The tests that match a pattern run in real time instead, in name_real, which links the same objects.
function(redlease_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "VIRTUAL_TIME;REAL_TIME")
  if(NOT arg_VIRTUAL_TIME)
    add_executable(${name} ${ARGN})
    compile_as_test(${name})
    register_tests(${name})
    return()
  endif()
  add_library(${name}_objects OBJECT EXCLUDE_FROM_ALL ${arg_VIRTUAL_TIME})
  compile_as_test(${name}_objects)
  list(JOIN arg_REAL_TIME ":" real)
  if(TARGET redlease_virtual_time)
    link_tests(${name} "*-${real}" ${name}_objects redlease_virtual_time)
  endif()
  if(real)
    link_tests(${name}_real "${real}" ${name}_objects)
  endif()
endfunction()

function(compile_as_test target)
  target_precompile_headers(${target} REUSE_FROM redlease_test_main)
  target_link_libraries(${target} PUBLIC
    redlease_test_support redlease::under_test fmt::fmt hiredis::hiredis OpenSSL::SSL OpenSSL::Crypto GTest::gtest)
endfunction()

# link_tests(name filter library...): a program that runs the tests which match the filter, unless it is given another.
function(link_tests name filter)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${name}_filter.cpp)
  file(CONFIGURE OUTPUT ${source} CONTENT "const char* default_test_filter() { return \"${filter}\"; }\n")
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE ${ARGN})
  register_tests(${name})
endfunction()

function(register_tests name)
  target_link_libraries(${name} PRIVATE redlease_test_main)
  # A sanitizer's report or a failed assertion counts also if it comes from a forked child, whose exit status the test may not see.
  set(properties TIMEOUT 600 FAIL_REGULAR_EXPRESSION "SUMMARY: [A-Za-z]+Sanitizer|redlease assertion failed" ${test_properties})
  if(test_in_one_process)  # for tests that share something which takes long to start
    add_test(NAME ${name} COMMAND ${name})
    set_tests_properties(${name} PROPERTIES ${properties} COST 100)
    return()
  endif()
  gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 NO_PRETTY_VALUES PROPERTIES ${properties})
  set(labels ${CMAKE_CURRENT_BINARY_DIR}/${name}_labels.cmake)
  file(WRITE ${labels} "include([[${CMAKE_CURRENT_FUNCTION_LIST_DIR}/labels.cmake]])\n"
    "label_tests(\"\${${name}_TESTS}\" ${REDLEASE_TEST_ALL})\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${labels})
endfunction()

redlease_test(support_test support/support_test.cpp support/support_children_test.cpp support/support_kit_test.cpp
  support/support_proxy_test.cpp support/support_server_test.cpp)
set(REDLEASE_TEST_FOLDERS base io plan resp backend sentinel cluster quorum queue background lease kinds async compile safety process deployment fuzz sim CACHE STRING "The folders of tests to build")
add_subdirectory(sim)  # the other folders link its libraries
foreach(folder IN LISTS REDLEASE_TEST_FOLDERS)
  if(NOT folder STREQUAL "sim")
    add_subdirectory(${folder})
  endif()
endforeach()
if(REDLEASE_TEST_ASAN)
  include(asan.cmake)
endif()
if(TARGET redlease_tool)
  add_subdirectory(tool)
  if(REDLEASE_TEST_ALL)
    add_subdirectory(peers)
    add_subdirectory(chaos)
    add_subdirectory(monitoring)
  endif()
endif()
