# These tests turn off AddressSanitizer's check for leaks, so they need a program of their own.
add_library(test_plugin_objects OBJECT plugin.cpp)
target_link_libraries(test_plugin_objects PUBLIC redlease::redlease)
set_target_properties(test_plugin_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
foreach(plugin test_plugin test_plugin_too)
  add_library(${plugin} MODULE)
  target_link_libraries(${plugin} PRIVATE test_plugin_objects)
endforeach()
# This plug-in exports only its own functions, so that dlclose() really unloads it. Exported instantiations of the standard
# library's templates would keep it loaded.
target_link_options(test_plugin PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
redlease_test(LEAVE_OUT plugin.cpp)
add_dependencies(process_plugin_test test_plugin test_plugin_too)
target_link_libraries(process_plugin_test PRIVATE ${CMAKE_DL_LIBS})
target_compile_definitions(process_plugin_test PRIVATE
  REDLEASE_TEST_PLUGIN="$<TARGET_FILE:test_plugin>" REDLEASE_TEST_PLUGIN_TOO="$<TARGET_FILE:test_plugin_too>")
