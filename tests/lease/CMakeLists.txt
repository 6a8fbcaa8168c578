redlease_test(lease_test
  VIRTUAL_TIME
    bounds_test.cpp event_test.cpp late_reply_test.cpp lease_guard_test.cpp lease_state_test.cpp observer_test.cpp
    manual_clock_test.cpp wait_test.cpp
    validity_test.cpp four_outcomes_test.cpp owner_token_test.cpp token_comparison_test.cpp
    fencing_token_test.cpp unknown_outcome_test.cpp call_deadline_test.cpp destructor_test.cpp
    other_lock_libraries_test.cpp
  REAL_TIME
    # What a real server does.
    */OtherLockLibraries.* *.ScriptsMayBeFlushed* *.EarlyExpiryByServerClock* *.FenceGrowsAcrossRestart*
    *.FenceStopsAtLargestExactNumber* *.FenceSurvivesCorruptHelperKey*
    # Real threads and signals.
    ManualClockAdvance.* *.GuardCanBeQueriedConcurrently *.NothingIsPrintedAndNoSignalIsRaised*)
redlease_test(data_key_test data_key_test.cpp if_held_test.cpp ../cluster/test_cluster.cpp)
