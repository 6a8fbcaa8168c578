cmake_minimum_required(VERSION 4.4)
# Checks what people get if they configure redlease itself: the build type, the summary, and what ctest says. Nothing is built.
file(REMOVE_RECURSE ${WORK})
unset(ENV{CMAKE_BUILD_TYPE})
unset(ENV{CXXFLAGS})
set(ENV{CMAKE_GENERATOR} ${GENERATOR})
set(ENV{CXX} ${COMPILER})

include(${CMAKE_CURRENT_LIST_DIR}/run.cmake)

function(expect_output pattern)
  if(NOT output MATCHES "${pattern}")
    message(SEND_ERROR "The output lacks '${pattern}':\n${output}")
  endif()
endfunction()

function(expect_no_output pattern)
  if(output MATCHES "${pattern}")
    message(SEND_ERROR "The output has '${CMAKE_MATCH_0}':\n${output}")
  endif()
endfunction()

# Configures a build folder, and checks its build type. Further arguments go to CMake.
function(configure folder expected_type)
  run(${CMAKE_COMMAND} -B ${WORK}/${folder} ${ARGN})
  load_cache(${WORK}/${folder} READ_WITH_PREFIX cached_ CMAKE_BUILD_TYPE)
  if(NOT "${cached_CMAKE_BUILD_TYPE}" STREQUAL "${expected_type}")
    message(SEND_ERROR "The build type of '${folder}' is '${cached_CMAKE_BUILD_TYPE}' instead of '${expected_type}'")
  endif()
  set(output "${output}" PARENT_SCOPE)
endfunction()

configure(plain Release -S ${SOURCE})
expect_output("build type: +Release\n.*TLS: +on\n.*tool: +on\n.*tests: +off[^\n]*-DREDLEASE_BUILD_TESTS=ON")
run(${CMAKE_CTEST_COMMAND} --test-dir ${WORK}/plain)
expect_output("scripts/test.*REDLEASE_BUILD_TESTS")
run(${CMAKE_CTEST_COMMAND} WORKING_DIRECTORY ${WORK}/plain)  # without arguments, ctest gives up sooner
expect_output("scripts/test.*REDLEASE_BUILD_TESTS")

configure(plain Release -S ${SOURCE} -DCMAKE_CXX_FLAGS_RELEASE=)
expect_output("build type: +Release, but without")

# The advice must go away once it has been followed.
configure(plain Debug -S ${SOURCE} -DCMAKE_BUILD_TYPE=Debug -DREDLEASE_BUILD_TESTS=ON -DREDLEASE_TEST_FOLDERS=unit/os)
expect_output("build type: +Debug\n.*tests: +on\n")
run(${CMAKE_CTEST_COMMAND} --test-dir ${WORK}/plain --show-only)
expect_no_output(REDLEASE_BUILD_TESTS)

# The summary says what is really built, which depends on the libraries that were found.
configure(packager None -S ${SOURCE} -DCMAKE_BUILD_TYPE=None
  -DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON -DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON)
expect_output("TLS: +off[^\n]*-DREDLEASE_TLS=ON.*tool: +off[^\n]*-DREDLEASE_BUILD_TOOL=ON")

# scripts/demo asks for the empty type, because it builds fastest.
configure(empty "" -S ${SOURCE} -DCMAKE_BUILD_TYPE=)
expect_output("build type: +none[^\n]*-DCMAKE_BUILD_TYPE=Release")

set(ENV{CMAKE_BUILD_TYPE} MinSizeRel)
configure(environment MinSizeRel -S ${SOURCE})
unset(ENV{CMAKE_BUILD_TYPE})

find_program(ninja ninja)
if(ninja)
  configure(multi_config "" -S ${SOURCE} -G "Ninja Multi-Config")
  expect_output("build type: [^\n]*--config")
endif()

# This parent enables no language, so it is redlease's project() that puts the build type into the cache.
file(WRITE ${WORK}/parent_source/CMakeLists.txt [[
cmake_minimum_required(VERSION 4.4)
project(parent LANGUAGES NONE)
add_subdirectory(${REDLEASE_SOURCE} redlease)
]])
configure(parent "" -S ${WORK}/parent_source -DREDLEASE_SOURCE=${SOURCE})
expect_no_output("build type:")
run(${CMAKE_CTEST_COMMAND} --test-dir ${WORK}/parent)
expect_no_output(REDLEASE_BUILD_TESTS)

configure(preset Release -S ${SOURCE} --preset release -DCMAKE_EXPORT_COMPILE_COMMANDS=ON)
expect_output("tool: +on\n.*tests: +off")
file(READ ${WORK}/preset/compile_commands.json output)
expect_no_output("-Werror|-DREDLEASE_ASSERTIONS")

# Only the parts of the tool whose speed does not matter get less optimization, and only if nobody has chosen flags.
string(REGEX MATCHALL " -Og [^\n]*-o [^ ]*" lightly_optimized "${output}")
list(JOIN lightly_optimized "\n" output)
expect_output("^[^\n]*/redlease_tool_parts\\.dir/[^\n]*$")
file(WRITE ${WORK}/toolchain.cmake "set(CMAKE_CXX_FLAGS_RELEASE_INIT -O2)\n")
foreach(flags -DCMAKE_CXX_FLAGS=-O2 -DCMAKE_CXX_FLAGS_RELEASE=-O2 -DCMAKE_TOOLCHAIN_FILE=${WORK}/toolchain.cmake)
  file(REMOVE_RECURSE ${WORK}/flags)
  configure(flags Release -S ${SOURCE} ${flags} -DCMAKE_EXPORT_COMPILE_COMMANDS=ON)
  file(READ ${WORK}/flags/compile_commands.json output)
  expect_no_output(" -Og ")
endforeach()

# An older standard library is refused at once, whichever compiler uses it.
file(WRITE ${WORK}/older.hpp "#include <cstddef>\n#undef _GLIBCXX_RELEASE\n#define _GLIBCXX_RELEASE 15\n")
execute_process(COMMAND ${CMAKE_COMMAND} -B ${WORK}/older -S ${SOURCE} "-DCMAKE_CXX_FLAGS=-include '${WORK}/older.hpp'"
  OUTPUT_VARIABLE output ERROR_VARIABLE output)
expect_output("CMake Error.*-DCMAKE_CXX_COMPILER=.*redlease needs libstdc")
