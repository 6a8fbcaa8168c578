redlease_test(VIRTUAL_TIME faults_test.cpp)
