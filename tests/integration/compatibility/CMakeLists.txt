redlease_test(VIRTUAL_TIME kvrocks_test.cpp proxy_test.cpp)
