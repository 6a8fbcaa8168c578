# The tests run in one process and share their servers, because new sentinels need two seconds to discover their group.
redlease_test(ONE_PROCESS)
