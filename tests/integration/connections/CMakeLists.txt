redlease_test(
  VIRTUAL_TIME bad_connection_test.cpp cut_connection_test.cpp dns_outage_test.cpp slow_network_test.cpp
  MIXED reuse_test.cpp shared_connection_test.cpp
  REAL_TIME
    # What a real server does.
    *.TheSameNameInTwoDatabases*
    # Real threads.
    *.ManyThreadsShareOne* *.CallersGetOwnReplies*)
