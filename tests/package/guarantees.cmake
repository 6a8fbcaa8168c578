cmake_minimum_required(VERSION 3.25)
# docs/guarantees.md names a test by its number in the page's last table: each is there once, each is used, and each test is
# in the source that the table names.
function(errors_of page out)
  set(errors "")
  file(READ ${page} text)
  string(REGEX MATCHALL "\\[[0-9]+\\]\\(#tests\\)" used "${text}")
  list(REMOVE_DUPLICATES used)
  set(listed "")
  file(STRINGS ${page} rows REGEX "^\\| [0-9]+ `")
  foreach(row IN LISTS rows)
    set(source "")
    set(code "")
    if(row MATCHES "\\(\\.\\./(tests/[A-Za-z0-9_/]+\\.(cpp|txt))\\)")
      set(source ${CMAKE_MATCH_1})
    endif()
    if(EXISTS ${SOURCE}/${source})
      file(READ ${SOURCE}/${source} code)
    endif()
    string(REGEX MATCHALL "[0-9]+ `[A-Za-z0-9_.]+`" tests "${row}")
    foreach(test IN LISTS tests)
      string(REGEX MATCH "([0-9]+) `([A-Za-z0-9_]+)\\.([A-Za-z0-9_]+)`" test "${test}")
      set(number "[${CMAKE_MATCH_1}](#tests)")
      set(name "${CMAKE_MATCH_2}, ${CMAKE_MATCH_3}")
      set(in_cmake "foreach\\([^)]* ${CMAKE_MATCH_3}[ )][^(]*add_test\\(NAME ${CMAKE_MATCH_2}\\.")
      string(REGEX MATCH "\nTEST(_F|_P)?\\(${name}\\)|${in_cmake}" found "${code}")
      if(NOT found)
        list(APPEND errors "${source} has no test ${name}")
      endif()
      if(number IN_LIST listed)
        list(APPEND errors "${number} is two tests")
      elseif(NOT number IN_LIST used)
        list(APPEND errors "${number} is not used")
      endif()
      list(APPEND listed "${number}")
    endforeach()
  endforeach()
  foreach(number IN LISTS used)
    if(NOT number IN_LIST listed)
      list(APPEND errors "${number} is no test")
    endif()
  endforeach()
  set(${out} "${errors}" PARENT_SCOPE)
endfunction()

# First a page with an error of each kind, so that a check which sees nothing is noticed.
file(WRITE ${WORK}/page.md "| yes [1](#tests), [2](#tests) | no [4](#tests), [5](#tests) |\n"
  "| 1 `AofHistoryChecker.CheckerDetectsLeaseWithoutExpiry`<br>2 `AofHistoryChecker.SeesALease` | [a](../tests/safety/safety_history_test.cpp) |\n"
  "| 3 `AofHistoryChecker.CheckerAcceptsAndCountsValidHistory` | [a](../tests/safety/safety_history_test.cpp) |\n"
  "| 1 `AofHistoryChecker.CheckerAcceptsAndCountsValidHistory` | [a](../tests/safety/safety_history_test.cpp) |\n"
  "| 5 `AofHistoryChecker.CheckerAcceptsAndCountsValidHistory` | [a](../tests/safety/none.cpp) |\n")
errors_of(${WORK}/page.md found)
set(expected
  "tests/safety/safety_history_test.cpp has no test AofHistoryChecker, SeesALease"
  "[3](#tests) is not used"
  "[1](#tests) is two tests"
  "tests/safety/none.cpp has no test AofHistoryChecker, CheckerAcceptsAndCountsValidHistory"
  "[4](#tests) is no test")
if(NOT found STREQUAL expected)
  list(JOIN found "\n" found)
  message(FATAL_ERROR "Of the errors planted, these were found:\n${found}")
endif()

errors_of(${SOURCE}/docs/guarantees.md found)
if(found)
  list(JOIN found "\n" found)
  message(FATAL_ERROR "docs/guarantees.md:\n${found}")
endif()
