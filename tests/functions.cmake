# Provides the functions that the CMakeLists.txt of each test folder calls. docs/internals/testing.md shows how to use them.

# Builds all .cpp files of the current folder as GoogleTest tests, and adds its subfolders.
#
#   redlease_test([VIRTUAL_TIME file...] [MIXED file... REAL_TIME pattern...] [OPTIONAL file...] [LEAVE_OUT file...]
#                 [ONE_PROCESS] [PROPERTIES name value...])
#
# The program is named after the folder: tests/e2e/tool/run gives tool_run_test. Tests in virtual time need a second program, such
# as quorum_virtual_test, because the simulated kernel replaces parts of libc. A file that is not listed runs in real time.
#
#   VIRTUAL_TIME  All tests of these files run in virtual time. Builds that have none, as with ThreadSanitizer, leave them out.
#   MIXED         The tests of these files run in virtual time too, except for those that match a pattern after REAL_TIME.
#   OPTIONAL      These files have only optional tests (labels.cmake), so they are compiled only with REDLEASE_TEST_ALL.
#   LEAVE_OUT     These files are not compiled into the programs.
#   ONE_PROCESS   CTest runs the whole program as one test. That is for tests which share servers that take long to start.
#   PROPERTIES    The tests get these CTest properties.
function(redlease_test)
  cmake_parse_arguments(PARSE_ARGV 0 arg ONE_PROCESS "" "VIRTUAL_TIME;MIXED;REAL_TIME;OPTIONAL;LEAVE_OUT;PROPERTIES")
  if(arg_UNPARSED_ARGUMENTS OR (arg_MIXED AND NOT arg_REAL_TIME) OR (arg_REAL_TIME AND NOT arg_MIXED))
    message(FATAL_ERROR "The arguments of redlease_test() are not valid. See ${CMAKE_CURRENT_FUNCTION_LIST_FILE}.")
  endif()
  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR}/tests ${CMAKE_CURRENT_SOURCE_DIR})
  string(REGEX MATCH "/(.*)" _ ${folder})
  string(REPLACE "/" "_" name ${CMAKE_MATCH_1})

  if(NOT REDLEASE_TEST_ALL)
    list(APPEND arg_LEAVE_OUT ${arg_OPTIONAL})
  endif()
  file(GLOB real_files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
  list(REMOVE_ITEM real_files ${arg_VIRTUAL_TIME} ${arg_MIXED} ${arg_LEAVE_OUT})
  set(programs "")
  if(real_files OR arg_MIXED)
    list(APPEND programs ${name}_test)
  endif()

  if(TARGET redlease_virtual_time AND (arg_VIRTUAL_TIME OR arg_MIXED))
    # Both programs link all tests of the folder, because compiling them in one group is much quicker than in several.
    add_library(${name}_objects OBJECT ${real_files} ${arg_MIXED} ${arg_VIRTUAL_TIME})
    compile_as_test(${name}_objects)
    list(APPEND programs ${name}_virtual_test)
    foreach(program IN LISTS programs)
      add_test_program(${program})
      target_link_libraries(${program} PRIVATE ${name}_objects redlease_sim_server)
    endforeach()
    target_link_libraries(${name}_virtual_test PRIVATE redlease_virtual_time redlease_sim_libc)
  elseif(programs)
    add_test_program(${name}_test ${real_files} ${arg_MIXED})
  endif()

  foreach(program IN LISTS programs)
    if(arg_VIRTUAL_TIME OR arg_MIXED)
      select_tests(${program} "${arg_VIRTUAL_TIME}" "${arg_MIXED}" "${arg_REAL_TIME}")
    endif()
    if(arg_ONE_PROCESS)
      register_as_one_test(${program} ${arg_PROPERTIES})
    else()
      register_each_test(${program} ${arg_PROPERTIES})
    endif()
  endforeach()
  add_test_folders()
endfunction()

# Adds the subfolders of the current folder that REDLEASE_TEST_FOLDERS selects. It finds them by itself, so that a new folder
# cannot be forgotten. A folder that has tests but no CMakeLists.txt is an error.
function(add_test_folders)
  file(GLOB folders CONFIGURE_DEPENDS */CMakeLists.txt */*_test.cpp)
  list(TRANSFORM folders REPLACE "/[^/]+$" "")
  list(REMOVE_DUPLICATES folders)
  get_directory_property(added_already SUBDIRECTORIES)
  list(REMOVE_ITEM folders ${added_already})
  foreach(folder IN LISTS folders)
    is_selected(${folder} selected)
    if(selected)
      add_subdirectory(${folder})
    endif()
  endforeach()
endfunction()

# A folder is selected if it is one of REDLEASE_TEST_FOLDERS, or lies below or above one of them.
function(is_selected folder result)
  set(${result} TRUE PARENT_SCOPE)
  if(NOT REDLEASE_TEST_FOLDERS)
    return()
  endif()
  foreach(wanted IN LISTS REDLEASE_TEST_FOLDERS)
    string(PREPEND wanted ${PROJECT_SOURCE_DIR}/tests/)
    cmake_path(IS_PREFIX wanted ${folder} is_below)
    cmake_path(IS_PREFIX folder ${wanted} is_above)
    if(is_below OR is_above)
      return()
    endif()
  endforeach()
  set(${result} FALSE PARENT_SCOPE)
endfunction()

function(add_test_program program)  # further arguments: its sources
  add_executable(${program} ${ARGN})
  target_link_libraries(${program} PRIVATE redlease_test_main)
  if(ARGN)
    compile_as_test(${program})
  endif()
endfunction()

function(use_precompiled_header target)
  if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)  # otherwise CMake would warn about each target
    target_precompile_headers(${target} REUSE_FROM redlease_test_main)
  endif()
endfunction()

function(compile_as_test target)
  use_precompiled_header(${target})
  target_link_libraries(${target} PUBLIC redlease_test_support)
endfunction()

# Generates a source that tells main() which tests run in virtual time.
function(select_tests program virtual_files mixed_files real_time_patterns)
  set(is_virtual false)
  if(program MATCHES "_virtual_test$")
    set(is_virtual true)
  endif()
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${program}_selection.cpp)
  file(CONFIGURE OUTPUT ${source} CONTENT [[
bool is_virtual_time_program() { return ${is_virtual}; }
const char* virtual_files() { return "${virtual_files}"; }
const char* mixed_files() { return "${mixed_files}"; }
const char* real_time_patterns() { return "${real_time_patterns}"; }
]])
  target_sources(${program} PRIVATE ${source})
  set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endfunction()

# A sanitizer's report or a failed assertion counts also if it comes from a forked child, whose exit status the test may not see.
set(common_test_properties TIMEOUT 600 FAIL_REGULAR_EXPRESSION "SUMMARY: [A-Za-z]+Sanitizer|redlease assertion failed")

function(register_as_one_test program)  # further arguments: CTest properties
  add_test(NAME ${program} COMMAND ${program})
  set_tests_properties(${program} PROPERTIES ${common_test_properties} ${ARGN} COST 100)
endfunction()

function(register_each_test program)  # further arguments: CTest properties
  gtest_discover_tests(${program} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 NO_PRETTY_VALUES
    PROPERTIES ${common_test_properties} ${ARGN})
  set(labels ${CMAKE_CURRENT_BINARY_DIR}/${program}_labels.cmake)
  file(WRITE ${labels} "include([[${CMAKE_CURRENT_FUNCTION_LIST_DIR}/labels.cmake]])\n"
    "label_tests(\"\${${program}_TESTS}\" ${REDLEASE_TEST_ALL})\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${labels})
endfunction()
