# It replaces operator new. In one unit with the tests, g++ inlines that and warns of free().
set_source_files_properties(short_memory.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
redlease_test(renewer_test
  VIRTUAL_TIME
    renewer_callback_test.cpp renewer_faults_test.cpp renewer_handed_in_test.cpp
    renewer_life_test.cpp renewer_lost_test.cpp renewer_memory_test.cpp renewer_observer_test.cpp renewer_withdrawal_test.cpp
    renewer_process_test.cpp renewer_release_test.cpp renewer_rules_test.cpp renewer_signal_test.cpp renewer_backends_test.cpp
    short_resources_test.cpp renewal_timers_test.cpp
  REAL_TIME
    # What a real server does.
    *OverTls.* *.LeaseSurvivesServerBlockedByScript
    # Processes, their limits, and counts of threads.
    RenewerExitAndFork.* *.LeaseLostDuringSuspend* ResourceExhaustion.* RenewerLifecycle.Renewer*
    OnLostThreadExit.* *MayOwnLast* */ConcurrentOnLost.* */BackgroundClientShutdown.* OnLost*Cycle.*
    # Races, for ThreadSanitizer.
    */OnLostReentrancy.* OnLostGuardDestruction.* *.CapturesAreNeverDestroyed* *.OnLostIsNeverCalledAfter*
    *.ObserverReceivesBackgroundEventsInOrder RenewerRules.*)
redlease_test(renewer_host_test VIRTUAL_TIME renewer_names_test.cpp renewer_suspend_test.cpp)
redlease_test(short_memory_test short_memory.cpp short_memory_test.cpp)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitizers bring a malloc of their own
  redlease_test(allocation_test allocation_test.cpp short_memory.cpp)
endif()
