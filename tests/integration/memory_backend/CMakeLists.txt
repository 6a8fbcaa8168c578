if(NOT REDLEASE_TEST_ALL)
  set(long_comparison conformance_test.cpp)
endif()
redlease_test(MIXED wait_test.cpp REAL_TIME *.TwoHundredContenders* LEAVE_OUT ${long_comparison})
