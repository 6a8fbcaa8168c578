if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitizers are too slow for the time limits of these tests
  redlease_test(PROPERTIES PROCESSORS 3)  # so that few other tests run beside the contending processes
endif()
