# The metrics, the alerts and the dashboard's queries against a real Prometheus server.
if(NOT REDLEASE_TEST_ALL OR NOT TARGET redlease_tool)
  return()
endif()
add_executable(troubled_service troubled_service.cpp)
target_link_libraries(troubled_service PRIVATE redlease::redlease redlease::testing)
add_test(NAME monitoring.prometheus
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/with_prometheus.py $<TARGET_FILE:troubled_service>)
set_tests_properties(monitoring.prometheus PROPERTIES TIMEOUT 600 LABELS dashboard)
