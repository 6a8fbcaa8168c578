redlease_test(VIRTUAL_TIME election_test.cpp OPTIONAL hung_leader_test.cpp)
