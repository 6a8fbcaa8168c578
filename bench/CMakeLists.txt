# Only the public API is used: copy this folder into a checkout of another commit to measure that one.
if(NOT TARGET fmt::fmt)
  find_package(fmt REQUIRED)
endif()

add_executable(peer_floor peers/floor.cpp)
target_compile_features(peer_floor PRIVATE cxx_std_20)
target_link_libraries(peer_floor PRIVATE fmt::fmt hiredis::hiredis)
if(NOT TARGET peer_redlease)  # the tests have it too
  add_executable(peer_redlease peers/redlease.cpp)
  target_link_libraries(peer_redlease PRIVATE redlease::redlease)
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
