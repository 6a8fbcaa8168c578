redlease_test(MIXED wait_test.cpp REAL_TIME *.TwoHundredContenders* OPTIONAL conformance_test.cpp)
