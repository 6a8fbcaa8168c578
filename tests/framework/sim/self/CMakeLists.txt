redlease_test(VIRTUAL_TIME deployment_test.cpp kernel_test.cpp OPTIONAL random_requests_test.cpp replies_test.cpp)
