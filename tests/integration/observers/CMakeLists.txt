redlease_test(
  VIRTUAL_TIME
    call_metrics_test.cpp event_contents_test.cpp failure_streak_test.cpp observed_calls_test.cpp slow_observer_test.cpp
    stop_request_test.cpp
  MIXED background_events_test.cpp logger_repeats_test.cpp metrics_test.cpp
  REAL_TIME
    # Processes and real threads.
    LoggerInAProcess.* MetricsEvents.* *.AForkedChild* *MayOwnLast* */BackgroundClientShutdown.*
    # Races, for ThreadSanitizer.
    *.ObserverReceivesBackgroundEventsInOrder)
