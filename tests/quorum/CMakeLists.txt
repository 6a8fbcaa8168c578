redlease_test(quorum_test quorum_limits_test.cpp quorum_suite_test.cpp)
set(test_properties PROCESSORS 3)  # few others next to those that contend, or that compare times
redlease_test(quorum_client_test
  quorum_client_test.cpp quorum_guard_test.cpp quorum_local_queue_test.cpp quorum_quarantine_test.cpp quorum_renewal_test.cpp
  quorum_tls_test.cpp quorum_votes_test.cpp quorum_waiting_test.cpp)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # too slow for their limits of time
  redlease_test(quorum_servers_test quorum_acl_test.cpp quorum_clock_test.cpp)
  target_compile_definitions(quorum_servers_test PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_link_libraries(quorum_servers_test PRIVATE redlease_wall_clocks)
  redlease_test(quorum_faults_test quorum_faults_test.cpp quorum_split_test.cpp)
  redlease_test(quorum_safety_test quorum_safety_test.cpp ../safety/contest.cpp ../safety/history.cpp)
endif()
unset(test_properties)
