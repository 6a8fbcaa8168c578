cmake_minimum_required(VERSION 3.25)
# Builds a program of two files, one of which includes <redlease/src.hpp>, by calling the compiler directly. Checks that a copy of
# the folder include/ is all that it needs of redlease, and that strict warnings find nothing.
file(REMOVE_RECURSE ${WORK})
file(COPY ${SOURCE}/include DESTINATION ${WORK})
set(consumer ${CMAKE_CURRENT_LIST_DIR}/consumer)
set(compile ${LAUNCHER} ${COMPILER} -std=c++20 -I${WORK}/include -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -c)

function(run)
  execute_process(COMMAND ${ARGN} OUTPUT_VARIABLE output COMMAND_ERROR_IS_FATAL ANY)
  set(output "${output}" PARENT_SCOPE)
endfunction()

# Qt defines macros with the names of ordinary words. The headers must compile despite them.
file(WRITE ${WORK}/qt.hpp "#define forever for (;;)\n#define slots\n#define signals public\n#define emit\n")
run(${compile} -include ${WORK}/qt.hpp ${consumer}/main.cpp -o ${WORK}/main.o)
run(${compile} ${consumer}/src.cpp -o ${WORK}/src.o)
run(${compile} -DREDLEASE_NO_TLS -fno-rtti ${consumer}/src.cpp -o ${WORK}/src_no_tls.o)
run(${COMPILER} ${WORK}/main.o ${WORK}/src.o -o ${WORK}/consumer -lhiredis -lfmt -lssl -lcrypto)
run(${COMPILER} ${WORK}/main.o ${WORK}/src_no_tls.o -o ${WORK}/consumer_no_tls -lhiredis -lfmt)
foreach(program consumer consumer_no_tls)
  foreach(where "" ${SOURCE}/examples/common/with_server)
    run(${where} ${WORK}/${program})
    if(NOT output MATCHES "^fence [1-9][0-9]*\n$")
      message(FATAL_ERROR "${where} ${program} printed '${output}'")
    endif()
  endforeach()
endforeach()

# src.hpp must refuse to compile in a program that also links the library.
execute_process(COMMAND ${compile} -DREDLEASE_LIBRARY ${consumer}/src.cpp -o ${WORK}/both.o ERROR_VARIABLE error
  RESULT_VARIABLE result)
if(result EQUAL 0 OR NOT error MATCHES "Use only one of the two")
  message(FATAL_ERROR "src.hpp beside the library said '${error}'")
endif()
