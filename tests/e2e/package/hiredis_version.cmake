cmake_minimum_required(VERSION 4.4)
# Checks that find_package refuses the static library if the project's hiredis has another major version than BUILT_WITH, which is
# the version that the library was built with.
file(REMOVE_RECURSE ${WORK})
execute_process(COMMAND ${CMAKE_COMMAND} --install ${BUILD} --prefix ${WORK}/prefix --component development
  OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
file(WRITE ${WORK}/CMakeLists.txt [[
cmake_minimum_required(VERSION 4.4)
project(user LANGUAGES CXX)
find_package(redlease REQUIRED ${COMPONENT})
]])

function(expect major component pattern)
  file(WRITE ${WORK}/include/hiredis/hiredis.h "#define HIREDIS_MAJOR ${major}\n#define HIREDIS_MINOR 99\n#define HIREDIS_PATCH 0\n")
  file(TOUCH ${WORK}/include/hiredis/read.h)
  execute_process(COMMAND ${CMAKE_COMMAND} -S ${WORK} -B ${WORK}/build -G ${GENERATOR} -DCMAKE_CXX_COMPILER=${COMPILER}
    -DCMAKE_PREFIX_PATH=${WORK}/prefix -DCOMPONENT=${component}
    -Dhiredis_INCLUDE_DIR=${WORK}/include -Dhiredis_LIBRARY=${WORK}/libhiredis.so
    OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(NOT output MATCHES "${pattern}")
    message(FATAL_ERROR "With hiredis ${major}.99 and the component '${component}', CMake did not say '${pattern}':\n${output}")
  endif()
endfunction()

string(REGEX MATCH "^[0-9]+" same ${BUILT_WITH})
math(EXPR other "${same} + 1")
expect(${same} "" "Generating done")
expect(${other} "" "was built with hiredis ${BUILT_WITH}")
expect(${other} source "Generating done")
