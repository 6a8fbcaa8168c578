redlease_test(VIRTUAL_TIME election_test.cpp)
