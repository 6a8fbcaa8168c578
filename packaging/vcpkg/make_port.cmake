# Writes a vcpkg port of this checkout into FOLDER/redlease, so that FOLDER can serve as a folder of overlay ports:
#
#   cmake -DPORTS=FOLDER -P packaging/vcpkg/make_port.cmake
#
# The port carries an archive of the sources, because vcpkg looks only at a port's own files to decide whether a cached binary is
# still valid. A port that pointed at the checkout would go on installing the old library after the checkout was updated.
cmake_minimum_required(VERSION 4.4)
if(NOT PORTS)
  message(FATAL_ERROR "Name your folder of overlay ports: cmake -DPORTS=FOLDER -P ${CMAKE_CURRENT_LIST_FILE}")
endif()
get_filename_component(port "${PORTS}/redlease" ABSOLUTE)
get_filename_component(checkout "${CMAKE_CURRENT_LIST_DIR}/../.." ABSOLUTE)

include("${checkout}/cmake/version.cmake")
configure_file("${CMAKE_CURRENT_LIST_DIR}/vcpkg.json.in" "${port}/vcpkg.json" @ONLY)
configure_file("${CMAKE_CURRENT_LIST_DIR}/portfile.cmake" "${port}/portfile.cmake" COPYONLY)
configure_file("${CMAKE_CURRENT_LIST_DIR}/usage" "${port}/usage" COPYONLY)

# The files are in sorted order and have a fixed time, so that vcpkg does not build unchanged sources again.
set(files CMakeLists.txt LICENSE CHANGELOG.md CONTRIBUTING.md README.md SECURITY.md)
foreach(folder cmake docs examples include src)
  file(GLOB_RECURSE contents RELATIVE "${checkout}" "${checkout}/${folder}/*")
  list(APPEND files ${contents})
endforeach()
execute_process(
  COMMAND "${CMAKE_COMMAND}" -E tar cJf "${port}/sources.tar.xz" --format=gnutar "--mtime=2000-01-01 UTC" -- ${files}
  WORKING_DIRECTORY "${checkout}"
  COMMAND_ERROR_IS_FATAL ANY)
message(STATUS "Wrote the port of redlease ${version} into ${port}")
