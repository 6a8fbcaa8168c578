# Only the public API is used: copy this folder into a checkout of another commit to measure that one.
if(NOT TARGET fmt::fmt)
  find_package(fmt REQUIRED)
endif()

add_executable(peer_floor peers/floor.cpp)
target_compile_features(peer_floor PRIVATE cxx_std_23)
target_link_libraries(peer_floor PRIVATE fmt::fmt hiredis::hiredis)
add_executable(peer_delay peers/delay.cpp)
target_link_libraries(peer_delay PRIVATE redlease::testing)
if(NOT TARGET peer_redlease)  # the tests have it too
  add_executable(peer_redlease peers/redlease.cpp)
  target_link_libraries(peer_redlease PRIVATE redlease::redlease)
endif()

set(REDLEASE_REDIS_PLUS_PLUS "" CACHE PATH "The prefix of an installed redis-plus-plus, for scripts/bench peers")
if(REDLEASE_REDIS_PLUS_PLUS)
  # Only this prefix is searched, and the result is not cached, so that we never measure another copy by accident.
  set(prefix "${REDLEASE_REDIS_PLUS_PLUS}")
  find_library(redis_plus_plus redis++ PATHS "${prefix}/lib" "${prefix}/lib64" "${prefix}/lib/${CMAKE_LIBRARY_ARCHITECTURE}"
    NO_DEFAULT_PATH NO_CACHE)
  if(NOT redis_plus_plus OR NOT EXISTS "${prefix}/include/sw/redis++/version.h")
    message(FATAL_ERROR "There is no usable redis-plus-plus in ${prefix}: include/sw/redis++/version.h or the library "
      "libredis++ is missing. Build and install a recent version as its README says. Then give the prefix that you "
      "installed it into, such as /usr/local, and not the checkout.")
  endif()
  find_package(Threads REQUIRED)
  add_executable(peer_redis_plus_plus peers/redis_plus_plus.cpp)
  target_compile_features(peer_redis_plus_plus PRIVATE cxx_std_23)
  target_include_directories(peer_redis_plus_plus SYSTEM PRIVATE "${prefix}/include")
  target_link_libraries(peer_redis_plus_plus PRIVATE "${redis_plus_plus}" fmt::fmt hiredis::hiredis Threads::Threads)
endif()

add_executable(cycles cycles.cpp)
target_link_libraries(cycles PRIVATE redlease::redlease fmt::fmt hiredis::hiredis)

find_package(benchmark QUIET)
if(NOT benchmark_FOUND)
  message(STATUS "redlease: Google Benchmark not found, so redlease_bench is not built")
  return()
endif()
add_executable(redlease_bench
  async.cpp deployment.cpp footprint.cpp latency.cpp open_loop.cpp overload.cpp recording.cpp semaphore.cpp shares.cpp
  throughput.cpp waiting.cpp)
set_target_properties(redlease_bench PROPERTIES UNITY_BUILD ON)
target_compile_definitions(redlease_bench PRIVATE BENCH_SOURCE_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(redlease_bench PRIVATE
  redlease::redlease redlease::testing benchmark::benchmark_main fmt::fmt hiredis::hiredis)
target_compile_options(redlease_bench PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>)  # BENCHMARK uses __COUNTER__
