cmake_minimum_required(VERSION 4.4)
# docs/internals/guarantee-tests.md lists tests by claim, each as a link to its source. This script checks that
# every claim there names a test, and that every test is defined in the file to which it links.

# Sets `out` to what is wrong with one link of the form [Suite.Name](../../tests/file), or to nothing if the test exists.
function(error_of_link link out)
  if(NOT link MATCHES "^\\[([A-Za-z0-9_]+)\\.([A-Za-z0-9_]+)\\]\\(\\.\\./\\.\\./(tests/[A-Za-z0-9_/]+\\.(cpp|txt))\\)$")
    set(${out} "${link} is not a link to a test" PARENT_SCOPE)
    return()
  endif()
  set(suite ${CMAKE_MATCH_1})
  set(name ${CMAKE_MATCH_2})
  set(source ${CMAKE_MATCH_3})

  set(code "")
  if(EXISTS ${SOURCE}/${source})
    file(READ ${SOURCE}/${source} code)
  endif()
  set(in_cpp "\nTEST(_F|_P)?\\(${suite}, ${name}\\)")
  set(in_cmake "foreach\\([^)]* ${name}[ )][^(]*add_test\\(NAME ${suite}\\.")
  if(code MATCHES "${in_cpp}|${in_cmake}")
    set(${out} "" PARENT_SCOPE)
  else()
    set(${out} "${source} has no test ${suite}.${name}" PARENT_SCOPE)
  endif()
endfunction()

# Sets `out` to the list of all errors in the text of a page.
function(errors_of text out)
  string(REPLACE ";" "," text "${text}")  # a semicolon would split a row into two elements of a list
  string(REGEX MATCHALL "\n\\|[^\n]*" rows "${text}")
  list(TRANSFORM rows STRIP)
  list(REMOVE_ITEM rows "| claim | tests |" "| --- | --- |")

  set(errors "")
  if(NOT rows)
    list(APPEND errors "the page lists no tests")
  endif()
  foreach(row IN LISTS rows)
    if(NOT row MATCHES "^\\|[^|]+\\| ([^|]+) \\|$")
      list(APPEND errors "${row} names no test")
      continue()
    endif()
    string(REPLACE "<br>" ";" links "${CMAKE_MATCH_1}")
    foreach(link IN LISTS links)
      error_of_link("${link}" error)
      list(APPEND errors ${error})
    endforeach()
  endforeach()
  set(${out} "${errors}" PARENT_SCOPE)
endfunction()

# Fails unless the text has exactly the errors that are given as further arguments.
function(expect_errors title text)
  errors_of("${text}" found)
  if(NOT "${found}" STREQUAL "${ARGN}")
    list(JOIN found "\n" found)
    message(FATAL_ERROR "These errors were found in ${title}:\n${found}")
  endif()
endfunction()

# First run the check on pages with deliberate errors, so that we notice if it no longer finds anything.
set(real_test AofHistoryChecker.CheckerDetectsLeaseWithoutExpiry)
set(real_source tests/framework/self/aof_history_test.cpp)
set(planted "
| wrong name | [${real_test}](../../${real_source})<br>[AofHistoryChecker.SeesALease](../../${real_source}) |
| wrong file | [${real_test}](../../tests/framework/self/none.cpp) |
| no link | ${real_test} |
| empty | |
")
expect_errors("a page with four planted errors" "${planted}"
  "${real_source} has no test AofHistoryChecker.SeesALease"
  "tests/framework/self/none.cpp has no test ${real_test}"
  "${real_test} is not a link to a test"
  "| empty | | names no test")
expect_errors("a page without a table" "# Guarantees\n" "the page lists no tests")

file(READ ${SOURCE}/docs/internals/guarantee-tests.md page)
expect_errors(docs/internals/guarantee-tests.md "${page}")
