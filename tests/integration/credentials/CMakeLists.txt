redlease_test(
  VIRTUAL_TIME rotation_test.cpp
  MIXED provider_test.cpp
  REAL_TIME
    # What a real server does.
    ExpiredLogin.* SentinelLogin.*
    # Real threads and fork.
    *.ProviderIsCalledOnce* *.ForkedChild*)
