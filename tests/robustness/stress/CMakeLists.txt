if(NOT REDLEASE_TEST_ALL)
  return()
endif()
redlease_test(PROPERTIES PROCESSORS 3)
