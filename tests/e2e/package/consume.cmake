cmake_minimum_required(VERSION 4.4)
# Builds and runs a program that uses redlease. WAY says how its project gets the library, and KIND is static or shared. For
# find_package, both libraries are installed first, and then the prefix is moved, because installed packages are often relocated.
file(REMOVE_RECURSE ${WORK})
string(COMPARE EQUAL ${KIND} shared shared)
list(APPEND settings -G ${GENERATOR} -DCMAKE_CXX_COMPILER=${COMPILER} -DCMAKE_CXX_COMPILER_LAUNCHER=${LAUNCHER}
  -DBUILD_SHARED_LIBS=${shared})

include(${CMAKE_CURRENT_LIST_DIR}/run.cmake)

if(WAY STREQUAL find_package)
  foreach(built static shared)
    run(${CMAKE_COMMAND} --install ${PACKAGES}/${built} --prefix ${WORK}/first)
  endforeach()
  file(RENAME ${WORK}/first ${WORK}/prefix)
  list(APPEND settings -DCMAKE_PREFIX_PATH=${WORK}/prefix)
  set(without_openssl -DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON)
  if(shared)
    list(APPEND settings -DCMAKE_DISABLE_FIND_PACKAGE_hiredis=ON ${without_openssl})
  endif()

  file(GLOB_RECURSE written RELATIVE ${SOURCE}/include ${SOURCE}/include/*)
  file(GLOB_RECURSE installed RELATIVE ${WORK}/prefix/include ${WORK}/prefix/include/*)
  if(NOT written STREQUAL installed)
    message(FATAL_ERROR "Other headers are installed than there are.\n"
      "there are: ${written}\ninstalled: ${installed}")
  endif()
  run(diff -r ${SOURCE}/include ${WORK}/prefix/include)  # installing must not change any header
endif()

run(${CMAKE_COMMAND} -S ${CMAKE_CURRENT_LIST_DIR}/consumer -B ${WORK}/consumer ${settings}
  -DWAY=${WAY} -DKIND=${KIND} -DREDLEASE_SOURCE=${SOURCE})
run(${CMAKE_COMMAND} --build ${WORK}/consumer --parallel 2)
run(${WORK}/consumer/consumer)
if(NOT output MATCHES "^fence [1-9][0-9]*\n$")
  message(FATAL_ERROR "The consumer printed '${output}'")
endif()

run(${SOURCE}/examples/common/with_server ${WORK}/consumer/cpp17/cpp17)

run(${WORK}/consumer/logging)
if(NOT output MATCHES "skipped: lease .report. at .* is held")
  message(FATAL_ERROR "Beside spdlog, the consumer printed '${output}'")
endif()

# Check that redlease::testing works, even if it is the only component that the project asks for.
set(faults ${WORK}/consumer/faults)
if(WAY STREQUAL find_package)
  run(${CMAKE_COMMAND} -S ${CMAKE_CURRENT_LIST_DIR}/consumer -B ${WORK}/testing ${settings} -DWAY=testing)
  run(${CMAKE_COMMAND} --build ${WORK}/testing --parallel 2)
  set(faults ${WORK}/testing/faults)
endif()
run(${faults})

# Check the cookbook's project with GoogleTest, as it stands on its page.
if(WAY STREQUAL find_package)
  run(${CMAKE_COMMAND} -S ${SOURCE}/examples/with_googletest -B ${WORK}/with_googletest ${settings})
  run(${CMAKE_COMMAND} --build ${WORK}/with_googletest)
  run(${CMAKE_CTEST_COMMAND} --test-dir ${WORK}/with_googletest --no-tests=error --output-on-failure)
endif()

# Check the component `source`, with which the project compiles redlease's sources itself, here without OpenSSL. The project's own
# compiler flags must apply to those sources, because ThreadSanitizer needs that.
if(WAY STREQUAL find_package AND NOT shared)
  run(${CMAKE_COMMAND} -S ${CMAKE_CURRENT_LIST_DIR}/consumer -B ${WORK}/source ${settings} ${without_openssl}
    -DWAY=source -DCMAKE_CXX_FLAGS=-fsanitize=thread)
  run(${CMAKE_COMMAND} --build ${WORK}/source --parallel 2)
  run(${NM} --undefined-only ${WORK}/source/libredlease_source.a)
  if(NOT output MATCHES "__tsan_")
    message(FATAL_ERROR "redlease::source was not compiled with the project's -fsanitize=thread")
  endif()
  run(${WORK}/source/consumer)  # without REDLEASE_URL, it uses the in-memory backend
  run(${SOURCE}/examples/common/with_server ${WORK}/source/consumer)
  run(${WORK}/source/faults)
  execute_process(COMMAND ${CMAKE_COMMAND} -E env REDLEASE_URL=rediss://h ${WORK}/source/consumer
    ERROR_VARIABLE error RESULT_VARIABLE result)
  if(result EQUAL 0 OR NOT error MATCHES "tls needs OpenSSL, and this redlease was built without it")
    message(FATAL_ERROR "rediss:// without OpenSSL said '${error}'")
  endif()
endif()

if(WAY STREQUAL find_package AND shared)
  include(${CMAKE_CURRENT_LIST_DIR}/shared_library.cmake)

  # CMake must refuse a project that has its own hiredis of another major version, because the dynamic loader would make the
  # shared library use that one.
  foreach(way FetchContent too_late)
    execute_process(COMMAND ${CMAKE_COMMAND} -S ${CMAKE_CURRENT_LIST_DIR}/own_hiredis -B ${WORK}/${way} ${settings}
      -DWAY=${way} -DCOMPONENT=shared OUTPUT_QUIET ERROR_VARIABLE error RESULT_VARIABLE result)
    if(result EQUAL 0 OR NOT error MATCHES "redlease uses hiredis")
      message(FATAL_ERROR "With a hiredis of the project's own (${way}), CMake said '${error}'")
    endif()
  endforeach()
endif()
