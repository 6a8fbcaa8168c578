redlease_test(MIXED faults_test.cpp REAL_TIME *.SentinelsHaveALoginOfTheirOwn *.ForkedChild*)
