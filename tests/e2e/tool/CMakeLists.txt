# These tests run the real binary against real servers.
if(NOT TARGET redlease_tool)
  return()
endif()
link_libraries(redlease_tool_support redlease_tool_parts)
add_test_folders()

if(REDLEASE_TEST_ALL)
  set(recorded ${CMAKE_CURRENT_BINARY_DIR}/recorded)
  add_test(NAME tool.record COMMAND sh -c "rm -rf $0 && mkdir $0 && ${PROJECT_SOURCE_DIR}/scripts/docs record $0 &&
    grep -q 'when it expired' $0/images/trace.svg" ${recorded})
  set_tests_properties(tool.record PROPERTIES TIMEOUT 300 LABELS long ENVIRONMENT REDLEASE_TOOL=$<TARGET_FILE:redlease_tool>)
endif()
