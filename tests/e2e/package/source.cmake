cmake_minimum_required(VERSION 4.4)
# Builds a program of two files, one of which includes <redlease/src.hpp>, by calling the compiler directly. Checks that a copy of
# the folder include/ is all that it needs of redlease, and that strict warnings find nothing.
file(REMOVE_RECURSE ${WORK})
file(COPY ${SOURCE}/include DESTINATION ${WORK})
set(consumer ${CMAKE_CURRENT_LIST_DIR}/consumer)
set(compile ${LAUNCHER} ${COMPILER} -std=c++23 -I${WORK}/include -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -c)

function(run)
  execute_process(COMMAND ${ARGN} OUTPUT_VARIABLE output COMMAND_ERROR_IS_FATAL ANY)
  set(output "${output}" PARENT_SCOPE)
endfunction()

# Qt defines macros with the names of ordinary words. The headers must compile despite them.
file(WRITE ${WORK}/qt.hpp "#define forever for (;;)\n#define slots\n#define signals public\n#define emit\n")
run(${compile} -include ${WORK}/qt.hpp ${consumer}/main.cpp -o ${WORK}/main.o)
run(${compile} ${consumer}/src.cpp -o ${WORK}/src.o)
run(${COMPILER} ${WORK}/main.o ${WORK}/src.o -o ${WORK}/consumer -lhiredis -lfmt -lssl -lcrypto)

# The library takes long to compile, so one more build tries three settings: libstdc++'s debug mode, no TLS and no RTTI.
run(${compile} -D_GLIBCXX_DEBUG ${consumer}/main.cpp -o ${WORK}/main_debug.o)
run(${compile} -D_GLIBCXX_DEBUG -DREDLEASE_NO_TLS -fno-rtti ${consumer}/src.cpp -o ${WORK}/src_debug.o)
run(${COMPILER} ${WORK}/main_debug.o ${WORK}/src_debug.o -o ${WORK}/consumer_debug -lhiredis -lfmt)

foreach(program consumer consumer_debug)
  foreach(where "" ${SOURCE}/examples/common/with_server)
    run(${where} ${WORK}/${program})
    if(NOT output MATCHES "^fence [1-9][0-9]*\n$")
      message(FATAL_ERROR "${where} ${program} printed '${output}'")
    endif()
  endforeach()
endforeach()

function(expect_linker_error symbol) # further arguments are the files to link
  execute_process(COMMAND ${COMPILER} ${ARGN} -o ${WORK}/mismatched -lhiredis -lfmt -lssl -lcrypto
    WORKING_DIRECTORY ${WORK} ERROR_VARIABLE error RESULT_VARIABLE result)
  if(result EQUAL 0 OR NOT error MATCHES "${symbol}")
    message(SEND_ERROR "Linking ${ARGN} should fail for want of ${symbol}, but the linker said '${error}'")
  endif()
endfunction()

# The debug mode changes the layout of our types, so a program must not link if only one side uses it. The same goes for the test
# kit, whose compiled library is TEST_KIT.
expect_linker_error("ClientOptions.abi:glibcxx_debug" main_debug.o src.o)
expect_linker_error("ClientOptions" main.o src_debug.o)
run(${compile} -D_GLIBCXX_DEBUG ${consumer}/faults.cpp -o ${WORK}/faults_debug.o)
expect_linker_error("RedisServerOptions.abi:glibcxx_debug" faults_debug.o src_debug.o ${TEST_KIT})

# src.hpp must refuse to compile in a program that also links the library.
execute_process(COMMAND ${compile} -DREDLEASE_LIBRARY ${consumer}/src.cpp -o ${WORK}/both.o ERROR_VARIABLE error
  RESULT_VARIABLE result)
if(result EQUAL 0 OR NOT error MATCHES "Use only one of the two")
  message(FATAL_ERROR "src.hpp beside the library said '${error}'")
endif()
