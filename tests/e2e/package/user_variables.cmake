cmake_minimum_required(VERSION 4.4)
# Checks that a user's cache variables do not show through ours of the same names, as they would wherever ours are unset. Also
# checks an installation whose folders are absolute paths outside its prefix.
file(REMOVE_RECURSE ${WORK})

# Give a value to each variable that our CMake files read, unless it has our prefix or capital letters, as options do.
file(GLOB files ${SOURCE}/CMakeLists.txt ${SOURCE}/cmake/*.cmake ${SOURCE}/cmake/*.in ${SOURCE}/src/*/CMakeLists.txt)
set(names "")
foreach(file IN LISTS files)
  file(READ ${file} text)
  string(REGEX MATCHALL "\\\${[a-z_]+}|@[a-z_]+@|IN LISTS [a-z_]+" uses "${text}")
  list(TRANSFORM uses REPLACE "[^a-z_]" "")
  list(APPEND names ${uses})
endforeach()
list(REMOVE_DUPLICATES names)
list(FILTER names EXCLUDE REGEX "^redlease_")
set(value ${WORK}/value_of_the_user)
list(TRANSFORM names REPLACE ".+" "-D\\0=${value}" OUTPUT_VARIABLE user_variables)
# If redlease took that value for an include folder, it would refuse this hiredis as too old.
file(WRITE ${value}/hiredis.h "#define HIREDIS_MAJOR 0\n#define HIREDIS_MINOR 1\n#define HIREDIS_PATCH 0\n")
file(TOUCH ${value}/read.h)

function(configure name text) # further arguments go to CMake
  file(WRITE ${WORK}/${name}/CMakeLists.txt "cmake_minimum_required(VERSION 4.4)\nproject(user LANGUAGES CXX)\n${text}")
  execute_process(COMMAND ${CMAKE_COMMAND} -S ${WORK}/${name} -B ${WORK}/${name}/build -G ${GENERATOR} -DCMAKE_CXX_COMPILER=${COMPILER}
    -Wno-unused-cli ${user_variables} ${ARGN} OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
endfunction()

# These targets of hiredis and fmt lack most of the properties that redlease asks for.
configure(parent [[
find_path(hiredis_INCLUDE_DIR hiredis/hiredis.h REQUIRED)
add_library(hiredis::hiredis INTERFACE IMPORTED)
add_library(own_fmt INTERFACE)
add_library(fmt::fmt ALIAS own_fmt)
add_subdirectory(${REDLEASE_SOURCE} redlease)
]] -DREDLEASE_SOURCE=${SOURCE} -DREDLEASE_INSTALL=ON -DCMAKE_INSTALL_PREFIX=${WORK}/prefix -DCMAKE_INSTALL_LIBDIR=lib
  -DCMAKE_INSTALL_INCLUDEDIR=${WORK}/headers -DCMAKE_INSTALL_BINDIR=${WORK}/programs)

set(generated ${WORK}/parent/build/redlease)
foreach(file redlease-config.cmake redlease.pc redlease-testing.pc)
  file(STRINGS ${generated}/${file} lines REGEX value_of_the_user)
  if(lines)
    message(SEND_ERROR "${file} has the value of a user's variable: ${lines}")
  endif()
endforeach()
file(GLOB written ${value}/*.lua)
if(written)
  message(SEND_ERROR "redlease has written its scripts into the folder that a user's variable names")
endif()

# The components source and tool need no compiled library, so we save the build, and install their files by hand.
file(COPY ${generated}/redlease-config.cmake ${SOURCE}/cmake/use_hiredis.cmake ${SOURCE}/cmake/Findhiredis.cmake
  DESTINATION ${WORK}/prefix/lib/cmake/redlease)
file(COPY ${SOURCE}/include/redlease DESTINATION ${WORK}/headers)
file(WRITE ${WORK}/programs/redlease "")
configure(consumer "find_package(redlease REQUIRED COMPONENTS source tool)" -DCMAKE_PREFIX_PATH=${WORK}/prefix)
