# With sanitizers, the tool needs several seconds of CPU time to list thousands of leases. Fewer tests then run side by side, so
# that it finishes well before the tests take it for hung and kill it.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  redlease_test(PROPERTIES PROCESSORS 3)
else()
  redlease_test()
endif()
