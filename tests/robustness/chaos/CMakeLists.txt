# Not with sanitizers: too slow for the limits of time, and ThreadSanitizer cannot follow a fork among threads.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_executable(chaos
  arena.cpp campaign.cpp chaos.cpp counter.cpp failover_time.cpp fault.cpp independent_servers.cpp kinds.cpp lost_updates.cpp
  replicated_servers.cpp rules.cpp run_the_tool.cpp
  ../cluster/test_cluster.cpp ../safety/contest.cpp ../safety/journal.cpp ../safety/history.cpp
  ../sentinel/sentinel_group.cpp)
set_target_properties(chaos PROPERTIES UNITY_BUILD OFF)  # its sources repeat each other's names
target_include_directories(chaos PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(chaos PRIVATE
  redlease_tool_support redlease_wall_clocks redlease::under_test hiredis::hiredis OpenSSL::SSL OpenSSL::Crypto CLI11::CLI11 fmt::fmt)

# A short campaign in each topology.
function(redlease_chaos topology persistence minutes)
  add_test(NAME Chaos.${topology}
    COMMAND chaos --topology ${topology} --persistence ${persistence} --minutes ${minutes} ${ARGN})
  set_tests_properties(Chaos.${topology} PROPERTIES TIMEOUT 600 PROCESSORS 3 LABELS long)
endfunction()
set(history ${CMAKE_CURRENT_BINARY_DIR}/history.edn)
redlease_chaos(one always 0.1 --history ${history})
redlease_chaos(quorum off 0.13)
redlease_chaos(sentinel everysec 0.15)
redlease_chaos(cluster off 0.15)
add_test(NAME Chaos.LostUpdates COMMAND chaos --lost-updates 5)
set_tests_properties(Chaos.LostUpdates PROPERTIES TIMEOUT 600 PROCESSORS 3 LABELS long)

set_tests_properties(Chaos.one PROPERTIES FIXTURES_SETUP chaos_history)
set(test_properties FIXTURES_REQUIRED chaos_history)
redlease_test(chaos_history_test history_test.cpp ../safety/journal.cpp)
set_target_properties(chaos_history_test PROPERTIES UNITY_BUILD OFF)
unset(test_properties)
target_compile_definitions(chaos_history_test PRIVATE CHAOS_HISTORY="${history}")
