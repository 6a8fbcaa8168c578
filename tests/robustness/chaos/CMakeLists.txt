if(NOT REDLEASE_TEST_ALL OR NOT TARGET redlease_tool)
  return()
endif()
# The chaos tests are not built with sanitizers, which make the clients too slow for the time limits that are checked.
# Also, ThreadSanitizer does not support forking a process that has threads.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_executable(chaos
  arena.cpp campaign.cpp chaos.cpp counter.cpp failover_time.cpp fault.cpp independent_servers.cpp kinds.cpp lost_updates.cpp
  replicated_servers.cpp rules.cpp run_the_tool.cpp)
set_target_properties(chaos PROPERTIES UNITY_BUILD OFF)  # several source files define the same local names
target_link_libraries(chaos PRIVATE redlease_tool_support CLI11::CLI11)

# Adds a test that runs a short campaign in one topology.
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
add_test_folders()
