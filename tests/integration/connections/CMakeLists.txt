redlease_test(
  VIRTUAL_TIME bad_connection_test.cpp cut_connection_test.cpp dns_outage_test.cpp slow_network_test.cpp
  MIXED reuse_test.cpp shared_connection_test.cpp
  REAL_TIME
    # This test checks the behaviour of a real server.
    *.TheSameNameInTwoDatabases*
    # These tests need real threads.
    *.ManyThreadsShareOne* *.CallersGetOwnReplies*)
