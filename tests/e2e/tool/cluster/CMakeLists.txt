if(REDLEASE_TEST_ALL)
  redlease_test(ONE_PROCESS PROPERTIES LABELS long)
endif()
