redlease_test(ONE_PROCESS)  # sentinels need two seconds before they know the group
