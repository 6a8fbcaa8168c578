redlease_test(
  VIRTUAL_TIME
    blocking_callbacks_test.cpp early_renewal_outage_test.cpp early_renewal_test.cpp host_suspend_test.cpp
    loss_at_release_test.cpp other_losses_and_custom_clock_test.cpp progress_timeout_test.cpp release_and_takeover_test.cpp
  MIXED
    loss_signal_test.cpp lost_lease_test.cpp mixed_options_test.cpp on_lost_captures_test.cpp on_lost_test.cpp
    renewer_lifetime_test.cpp reply_rules_test.cpp survived_faults_test.cpp
  REAL_TIME
    # These tests need the behaviour of a real server.
    *OverTls.* *.LeaseSurvivesServerBlockedByScript
    # These tests start processes or count threads.
    *.LeaseLostDuringSuspend* RenewerLifecycle.Renewer* OnLostThreadExit.* *MayOwnLast* */ConcurrentOnLost.* OnLost*Cycle.*
    # These tests look for data races, so ThreadSanitizer must be able to run them.
    */OnLostReentrancy.* OnLostGuardDestruction.* *.CapturesAreNeverDestroyed* *.OnLostIsNeverCalledAfter* RenewerRules.*)
