redlease_test(
  VIRTUAL_TIME
    call_metrics_test.cpp event_contents_test.cpp failure_streak_test.cpp observed_calls_test.cpp slow_observer_test.cpp
    stop_request_test.cpp
  MIXED background_events_test.cpp logger_repeats_test.cpp metrics_test.cpp
  REAL_TIME
    # These tests need real processes or real threads.
    LoggerInAProcess.* MetricsEvents.* *.AForkedChild* *MayOwnLast* */BackgroundClientShutdown.*
    # This test runs on real threads, so that ThreadSanitizer can find data races.
    *.ObserverReceivesBackgroundEventsInOrder)
