cmake_minimum_required(VERSION 3.25)
# Each public header compiles alone, and the first error tells a user of C++17 what to do.
file(REMOVE_RECURSE ${WORK})
file(GLOB headers RELATIVE ${SOURCE}/include ${SOURCE}/include/redlease/*.hpp ${SOURCE}/include/redlease/testing/*.hpp)
list(REMOVE_ITEM headers redlease/src.hpp redlease/version.hpp)

# Compiles the text. Without `expected` that must succeed. Otherwise the first error must match it.
function(check compiler flags text expected)
  file(WRITE ${WORK}/program.cpp "${text}\n")
  execute_process(COMMAND ${compiler} ${flags} -I${SOURCE}/include -fsyntax-only ${WORK}/program.cpp
    RESULT_VARIABLE result ERROR_VARIABLE output)
  string(REGEX MATCH "error: [^\n]*" first "${output}")
  if(expected AND NOT first MATCHES "${expected}" OR NOT expected AND NOT result EQUAL 0)
    message(SEND_ERROR "${compiler} ${flags}\n${text}\n${output}")
  endif()
endfunction()

set(without_asio ${headers})
list(FILTER without_asio EXCLUDE REGEX "asio")  # their own tests include them first
foreach(header IN LISTS without_asio)
  check(${COMPILER} -std=c++20 "#include <${header}>" "")
endforeach()
foreach(header IN LISTS headers)
  check(${COMPILER} "-std=c++17;-Wfatal-errors" "#include <${header}>" "redlease needs C..20")
endforeach()

# Only clang refuses a throw in a template that nobody uses.
find_program(clang clang++ REQUIRED)
list(TRANSFORM headers REPLACE ".+" "#include <\\0>")
list(JOIN headers "\n" all)
check(${clang} "-std=c++20;-fno-exceptions;-DASIO_HAS_CO_AWAIT;-DASIO_HAS_STD_COROUTINE" "${all}" "")
