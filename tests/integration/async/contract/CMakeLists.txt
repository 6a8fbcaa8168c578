redlease_test(ONE_PROCESS)  # the tests share the servers of each topology
