redlease_test(VIRTUAL_TIME async_order_test.cpp async_update_test.cpp final_error_test.cpp record_deletion_test.cpp
  slow_link_test.cpp update_timing_test.cpp write_faults_test.cpp
  OPTIONAL exactly_once_test.cpp)
