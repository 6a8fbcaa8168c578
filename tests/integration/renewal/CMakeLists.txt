redlease_test(
  VIRTUAL_TIME
    host_suspend_test.cpp loss_at_release_test.cpp other_losses_and_custom_clock_test.cpp progress_timeout_test.cpp
    release_and_takeover_test.cpp
  MIXED
    loss_signal_test.cpp lost_lease_test.cpp mixed_options_test.cpp on_lost_captures_test.cpp on_lost_test.cpp
    renewer_lifetime_test.cpp survived_faults_test.cpp
  REAL_TIME
    # What a real server does.
    *OverTls.* *.LeaseSurvivesServerBlockedByScript
    # Processes, and counts of threads.
    *.LeaseLostDuringSuspend* RenewerLifecycle.Renewer* OnLostThreadExit.* *MayOwnLast* */ConcurrentOnLost.* OnLost*Cycle.*
    # Races, for ThreadSanitizer.
    */OnLostReentrancy.* OnLostGuardDestruction.* *.CapturesAreNeverDestroyed* *.OnLostIsNeverCalledAfter*)
