set(test_properties PROCESSORS 3)  # few others next to six servers that watch each other
redlease_test(sentinel_test
  sentinel_failover_test.cpp sentinel_group.cpp sentinel_limits_test.cpp sentinel_faults_test.cpp)
target_link_libraries(sentinel_test PRIVATE redlease_wall_clocks)
set(test_in_one_process TRUE)  # sentinels need two seconds before they know the group
redlease_test(sentinel_suite_test sentinel_group.cpp sentinel_suite_test.cpp)
unset(test_in_one_process)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # too slow for the limits of time
  redlease_test(sentinel_safety_test sentinel_group.cpp sentinel_safety_test.cpp ../safety/contest.cpp)
endif()
unset(test_properties)
