# The real binary against real servers, and what of it can be tested without.
add_library(redlease_tool_support STATIC job_shell.cpp terminal.cpp tool.cpp)
target_include_directories(redlease_tool_support PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(redlease_tool_support PUBLIC redlease_test_support fmt::fmt nlohmann_json::nlohmann_json)
target_compile_definitions(redlease_tool_support PUBLIC
  REDLEASE_TOOL="$<TARGET_FILE:redlease_tool>" REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
add_dependencies(redlease_tool_support redlease_tool)
link_libraries(redlease_tool_support)

redlease_test(tool_test
  acquire_test.cpp completion_test.cpp duration_test.cpp flags_test.cpp help_test.cpp quantity_test.cpp
  quorum_test.cpp show_test.cpp usage_test.cpp)
redlease_test(tool_run_test
  cron_line_test.cpp run_crowd_test.cpp run_killed_test.cpp run_kinds_test.cpp run_lost_test.cpp run_min_hold_test.cpp
  run_once_test.cpp run_others_test.cpp run_signals_test.cpp run_terminal_test.cpp run_test.cpp)
redlease_test(tool_look_test
  bench_test.cpp changes_test.cpp exit_code_test.cpp glob_test.cpp input_test.cpp job_status_test.cpp ls_test.cpp progress_test.cpp
  shown_test.cpp table_test.cpp text_test.cpp timeline_test.cpp trace_test.cpp watch_test.cpp)
redlease_test(tool_doctor_test
  doctor.cpp doctor_acl_test.cpp doctor_deployment_test.cpp doctor_group_test.cpp doctor_managed_test.cpp doctor_quorum_test.cpp
  doctor_test.cpp doctor_topology_test.cpp doctor_unknown_test.cpp suggestion_test.cpp tls_name_test.cpp)
foreach(program tool_test tool_look_test tool_doctor_test)
  target_link_libraries(${program} PRIVATE redlease_tool_parts redlease_wall_clocks)
endforeach()
set(test_properties PROCESSORS 2)
redlease_test(tool_sentinel_test doctor.cpp sentinel_test.cpp ../sentinel/sentinel_group.cpp)
unset(test_properties)
if(NOT REDLEASE_TEST_ALL)
  return()
endif()

set(test_in_one_process TRUE)
redlease_test(tool_cluster_test cluster_tool_test.cpp doctor.cpp ${PROJECT_SOURCE_DIR}/tests/cluster/test_cluster.cpp)
unset(test_in_one_process)
set_tests_properties(tool_cluster_test PROPERTIES LABELS long)

set(recorded ${CMAKE_CURRENT_BINARY_DIR}/recorded)
add_test(NAME tool.record COMMAND sh -c "rm -rf $0 && mkdir $0 && ${PROJECT_SOURCE_DIR}/scripts/docs record $0 &&
  grep -q 'handed over from' $0/tool-session.txt && grep -q 'when it expired' $0/images/trace.svg" ${recorded})
set_tests_properties(tool.record PROPERTIES TIMEOUT 300 LABELS long ENVIRONMENT REDLEASE_TOOL=$<TARGET_FILE:redlease_tool>)
