# With sanitizers, the tool needs several seconds of CPU time to list thousands of leases. On a crowded machine, that can exceed
# the time limit after which run_tool() kills the tool. PROCESSORS makes CTest run fewer tests beside the ones in this folder.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  redlease_test(PROPERTIES PROCESSORS 3)
else()
  redlease_test()
endif()
