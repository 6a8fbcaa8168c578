set(unsuitable "")
# ThreadSanitizer does not support forking a process that has threads, which this test does.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  list(APPEND unsuitable cut_connections_test.cpp)
endif()
# Builds with sanitizers are too slow for the short ttl of this test.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  list(APPEND unsuitable sentinel_contention_test.cpp)
endif()
redlease_test(OPTIONAL cut_connections_test.cpp paused_processes_test.cpp power_cut_test.cpp sentinel_contention_test.cpp
  LEAVE_OUT ${unsuitable})
