set(unsuitable "")
# ThreadSanitizer does not support forking a process that has threads, which this test does.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  list(APPEND unsuitable cut_connections_test.cpp)
endif()
# This test takes a long time, and builds with sanitizers are too slow for its short ttl.
if(NOT REDLEASE_TEST_ALL OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  list(APPEND unsuitable sentinel_contention_test.cpp)
endif()
redlease_test(LEAVE_OUT ${unsuitable})
