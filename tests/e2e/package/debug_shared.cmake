cmake_minimum_required(VERSION 4.4)
# Checks a shared library that is built without optimization, which hides no use of a symbol. To save time, it links the objects
# that the static build has compiled already: LIBRARY_OBJECTS and TOOL_OBJECTS, each with "|" between the files.
file(REMOVE_RECURSE ${WORK})
file(MAKE_DIRECTORY ${WORK})
include(${CMAKE_CURRENT_LIST_DIR}/run.cmake)
string(REPLACE "|" ";" library_objects "${LIBRARY_OBJECTS}")
string(REPLACE "|" ";" tool_objects "${TOOL_OBJECTS}")

# The exported symbols must be enough to link the tool.
run(${COMPILER} -shared ${library_objects} -o ${WORK}/libredlease.so -Wl,--version-script=${SOURCE}/cmake/exports.map
  -lfmt -lhiredis -lssl -lcrypto)
set(with_library -L${WORK} -Wl,-rpath,${WORK} -lredlease)
run(${COMPILER} ${tool_objects} -o ${WORK}/tool ${with_library} -lfmt)
run(${WORK}/tool --version)

# A plugin must get the type information of our exceptions from the library. With a copy of its own, it would not catch them under
# libc++.
run(${COMPILER} -std=c++23 -shared -fPIC -I ${SOURCE}/include ${CMAKE_CURRENT_LIST_DIR}/consumer/plugin.cpp -o ${WORK}/plugin.so
  -Wl,--no-undefined ${with_library})
run(${NM} -C ${WORK}/plugin.so)
foreach(exception AcquireError LeaseLost)
  if(NOT output MATCHES " U typeinfo for redlease::v0::${exception}\n")
    message(FATAL_ERROR "The plugin has its own type information for ${exception}:\n${output}")
  endif()
endforeach()
