redlease_test(base_test
  clock_test.cpp decimal_test.cpp error_test.cpp event_queue_test.cpp fifo_test.cpp format_test.cpp
  logger_test.cpp options_test.cpp os_test.cpp sha1_test.cpp types_test.cpp)
redlease_test(metrics_test
  VIRTUAL_TIME logger_repeats_test.cpp metrics_groups_test.cpp metrics_test.cpp metrics_text_test.cpp
  REAL_TIME LoggerInAProcess.* MetricsEvents.* MetricsGroups.* MetricsText.* Promtool.* *.AForkedChild*)
target_compile_definitions(metrics_test_objects PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
