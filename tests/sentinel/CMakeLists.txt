redlease_test(sentinel_test
  VIRTUAL_TIME sentinel_faults_test.cpp sentinel_group.cpp sentinel_limits_test.cpp
  REAL_TIME SentinelLimits.* *.SentinelsHaveALoginOfTheirOwn *.ForkedChild*)
target_link_libraries(sentinel_test_objects PUBLIC redlease_wall_clocks)
if(REDLEASE_TEST_ALL AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # too slow for its short ttl
  redlease_test(sentinel_safety_test sentinel_group.cpp sentinel_safety_test.cpp ../safety/contest.cpp)
endif()
set(test_in_one_process TRUE)  # sentinels need two seconds before they know the group
redlease_test(sentinel_suite_test sentinel_group.cpp sentinel_suite_test.cpp)
