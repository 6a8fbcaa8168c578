if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitizers are too slow for the time limits of these tests
  # Few other tests should run beside the contending processes.
  redlease_test(OPTIONAL contention_test.cpp PROPERTIES PROCESSORS 3)
endif()
