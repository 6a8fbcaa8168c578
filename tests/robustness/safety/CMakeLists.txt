set(unsuitable "")
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")  # it cannot follow a fork of a process that has threads
  list(APPEND unsuitable cut_connections_test.cpp)
endif()
if(NOT REDLEASE_TEST_ALL OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # it takes long, and sanitizers are too slow for its short ttl
  list(APPEND unsuitable sentinel_contention_test.cpp)
endif()
redlease_test(LEAVE_OUT ${unsuitable})
