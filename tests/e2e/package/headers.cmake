cmake_minimum_required(VERSION 4.4)
# Checks that each public header compiles alone, and that under C++17 its first error says that C++23 is needed.
file(REMOVE_RECURSE ${WORK})
file(GLOB headers RELATIVE ${SOURCE}/include ${SOURCE}/include/redlease/*.hpp ${SOURCE}/include/redlease/testing/*.hpp)
list(REMOVE_ITEM headers redlease/src.hpp redlease/version.hpp)

# Compiles `text`. If `expected` is empty, that must succeed. Otherwise the first error must match `expected`.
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
list(FILTER without_asio EXCLUDE REGEX "asio")  # the Asio tests already check these headers
foreach(header IN LISTS without_asio)
  check(${COMPILER} -std=c++23 "#include <${header}>" "")
endforeach()
foreach(header IN LISTS headers)
  check(${COMPILER} "-std=c++17;-Wfatal-errors" "#include <${header}>" "redlease needs C..23")
endforeach()

# package.source links and runs programs with src.hpp, which takes too long for each change.
check(${COMPILER} "-std=c++23;-DREDLEASE_NO_TLS;-D_GLIBCXX_DEBUG;-fno-rtti" "#include <redlease/src.hpp>" "")

# All headers must compile with -fno-exceptions. This check uses clang++, because only it refuses a throw in an unused template.
find_program(clang clang++-22 REQUIRED)
list(TRANSFORM headers REPLACE ".+" "#include <\\0>")
list(JOIN headers "\n" all)
check(${clang} "-std=c++23;-fno-exceptions;-DASIO_HAS_CO_AWAIT;-DASIO_HAS_STD_COROUTINE" "${all}" "")
