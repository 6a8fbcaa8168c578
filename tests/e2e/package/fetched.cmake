cmake_minimum_required(VERSION 4.4)
# Builds, installs and runs examples/report with the FetchContent block from docs/install.md. The sources of fmt and hiredis
# come from Debian's source packages instead of their repositories. If KIND is shared, the project builds shared libraries, and
# lets FetchContent answer find_package(hiredis).
file(REMOVE_RECURSE ${WORK})

include(${CMAKE_CURRENT_LIST_DIR}/run.cmake)

# Unpacks the upstream archive of a Debian source package, and sets `out` to its folder.
function(unpack package out)
  file(GLOB archive ${WORK}/archives/${package}_*.orig.tar.*)
  file(ARCHIVE_EXTRACT INPUT ${archive} DESTINATION ${WORK}/${package})
  file(GLOB folder ${WORK}/${package}/*)
  set(${out} ${folder} PARENT_SCOPE)
endfunction()

run(bash -c [[. "$0" && download_sources "$1" trixie fmtlib hiredis]] ${SOURCE}/scripts/lib/packages.sh ${WORK}/archives)
unpack(fmtlib fmt)
unpack(hiredis hiredis)

# The guide's first CMake block is a whole project. Replace its find_package line with the guide's FetchContent block.
file(READ ${SOURCE}/docs/install.md guide)
string(REGEX MATCH "cmake_minimum_required[^`]+" project "${guide}")
string(REGEX MATCH "include\\(FetchContent\\)[^`]+" block "${guide}")
string(REGEX REPLACE "find_package[^\n]+\n" "${block}" project "${project}")
string(APPEND project "install(TARGETS report)\n")

set(settings "")
if(KIND STREQUAL "shared")
  string(REGEX REPLACE "(Declare\\(hiredis [^)]+)" "\\1 OVERRIDE_FIND_PACKAGE" project "${project}")
  set(settings -DBUILD_SHARED_LIBS=ON -DREDLEASE_INSTALL=ON -DFMT_INSTALL=ON
    -DCMAKE_INSTALL_LIBDIR=lib -DCMAKE_INSTALL_RPATH=${WORK}/prefix/lib)
endif()
file(WRITE ${WORK}/report/CMakeLists.txt "${project}")
file(COPY ${SOURCE}/examples/report/report.cpp DESTINATION ${WORK}/report)

# Unlike the version that the guide names, Debian's hiredis 1.2 asks for the policies of a CMake that is no longer supported.
list(APPEND settings -DCMAKE_POLICY_VERSION_MINIMUM=3.10)

# The headers of a fetched hiredis do not count as system headers, so these warnings apply to them too. One is turned off,
# because Debian's fmt 10.1 compares a value with itself.
run(${CMAKE_COMMAND} -S ${WORK}/report -B ${WORK}/build -G ${GENERATOR} -DCMAKE_CXX_COMPILER=${COMPILER}
  -DCMAKE_CXX_COMPILER_LAUNCHER=${LAUNCHER} ${settings}
  "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Wpedantic -Werror -Wno-tautological-compare"
  -DFETCHCONTENT_SOURCE_DIR_FMT=${fmt} -DFETCHCONTENT_SOURCE_DIR_HIREDIS=${hiredis} -DFETCHCONTENT_SOURCE_DIR_REDLEASE=${SOURCE})
run(${CMAKE_COMMAND} --build ${WORK}/build --parallel 2)
run(${CMAKE_COMMAND} --install ${WORK}/build --prefix ${WORK}/prefix)
file(REMOVE_RECURSE ${WORK}/build)

run(${SOURCE}/examples/common/with_server sh -c [["$0" "$REDLEASE_URL"]] ${WORK}/prefix/bin/report)
if(NOT output MATCHES "page 3 with fence")
  message(FATAL_ERROR "The installed program printed '${output}'")
endif()
