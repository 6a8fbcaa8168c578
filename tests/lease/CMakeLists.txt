redlease_test(lease_test
  VIRTUAL_TIME
    bounds_test.cpp event_test.cpp late_reply_test.cpp lease_guard_test.cpp lease_state_test.cpp observer_test.cpp
    manual_clock_test.cpp wait_test.cpp
    promise_1_validity_test.cpp promise_2_outcomes_test.cpp promise_3_token_test.cpp promise_4_compare_test.cpp
    promise_5_fence_test.cpp promise_6_doubt_test.cpp promise_8_deadline_test.cpp promise_9_destructors_test.cpp
    promise_10_interop_test.cpp
  REAL_TIME
    # What a real server does.
    */Promise10Interop.* *.ScriptsMayBeFlushed* *.EarlyExpiryByServerClock* *.FenceGrowsAcrossRestart*
    *.FenceStopsAtLargestExactNumber* *.FenceSurvivesCorruptHelperKey*
    # Real threads and signals.
    ManualClockAdvance.* *.GuardCanBeQueriedConcurrently *.NothingIsPrintedAndNoSignalIsRaised*)
redlease_test(data_key_test data_key_test.cpp)
