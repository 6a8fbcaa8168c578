# The tests run in one process and share their clusters, because a new cluster needs two seconds before it accepts writes.
redlease_test(ONE_PROCESS)
