redlease_test(process_test
  fork_lease_test.cpp fork_test.cpp inheritance_test.cpp lifetime_process_test.cpp lifetime_test.cpp)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
  redlease_test(fork_load_test fork_load_test.cpp)
endif()
foreach(plugin test_plugin test_plugin_too)
  add_library(${plugin} MODULE plugin.cpp)
  target_link_libraries(${plugin} PRIVATE redlease::redlease)
endforeach()
# Exports nothing but its own, so that dlclose really unloads it: what std instantiates would keep it.
target_link_options(test_plugin PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
redlease_test(plugin_test plugin_test.cpp)
add_dependencies(plugin_test test_plugin test_plugin_too)
target_link_libraries(plugin_test PRIVATE ${CMAKE_DL_LIBS})
target_compile_definitions(plugin_test PRIVATE
  REDLEASE_TEST_PLUGIN="$<TARGET_FILE:test_plugin>" REDLEASE_TEST_PLUGIN_TOO="$<TARGET_FILE:test_plugin_too>")
