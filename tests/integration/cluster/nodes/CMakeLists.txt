redlease_test(ONE_PROCESS)  # a cluster needs two seconds before it takes writes
