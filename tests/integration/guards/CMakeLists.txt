redlease_test(
  VIRTUAL_TIME
    client_lifetime_test.cpp misuse_test.cpp multi_guard_test.cpp queued_release_test.cpp safe_by_default_test.cpp target_test.cpp
  MIXED lease_guard_test.cpp
  REAL_TIME *.GuardCanBeQueriedConcurrently)
