# Tests which errors and warnings the compilers give for right and wrong uses of the API. The optional tests add clang++, if it is
# installed.
find_program(REDLEASE_CLANG clang++-22)
set(compilers ${CMAKE_CXX_COMPILER})
if(REDLEASE_TEST_ALL AND REDLEASE_CLANG AND NOT CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  list(APPEND compilers ${REDLEASE_CLANG})
endif()
foreach(compiler IN LISTS compilers)
  cmake_path(GET compiler FILENAME compiler_name)
  foreach(source asserted natural refused warned)
    add_test(NAME Compile.${source}.${compiler_name} COMMAND ${CMAKE_COMMAND} -DCOMPILER=${compiler}
      -DINCLUDE=${PROJECT_SOURCE_DIR}/include -DSOURCE=${CMAKE_CURRENT_SOURCE_DIR}/${source}.cpp
      -P ${CMAKE_CURRENT_SOURCE_DIR}/check_diagnostics.cmake)
  endforeach()
endforeach()

add_executable(without_exceptions without_exceptions.cpp)
target_compile_options(without_exceptions PRIVATE -fno-exceptions)
target_link_libraries(without_exceptions PRIVATE redlease::redlease)
add_test(NAME Compile.without_exceptions COMMAND without_exceptions)
