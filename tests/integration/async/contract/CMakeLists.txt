# The tests run in one process, so that they can share the servers of each topology.
redlease_test(ONE_PROCESS)
