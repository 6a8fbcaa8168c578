if(NOT REDLEASE_TEST_ALL)
  set(long_comparisons random_requests_test.cpp replies_test.cpp)
endif()
redlease_test(VIRTUAL_TIME deployment_test.cpp kernel_test.cpp LEAVE_OUT ${long_comparisons})
