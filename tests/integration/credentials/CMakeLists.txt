redlease_test(
  VIRTUAL_TIME rotation_test.cpp
  MIXED provider_test.cpp
  REAL_TIME
    # These tests check the behaviour of a real server.
    ExpiredLogin.* SentinelLogin.*
    # These tests need real threads, or fork().
    *.ProviderIsCalledOnce* *.ForkedChild*)
