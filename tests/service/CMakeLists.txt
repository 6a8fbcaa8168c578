# It replaces operator new. In one unit with the tests, g++ inlines that and warns of free().
set_source_files_properties(short_memory.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
redlease_test(keeper_test
  keeper_callback_test.cpp keeper_life_test.cpp keeper_lost_test.cpp keeper_memory_test.cpp keeper_orphan_test.cpp
  keeper_process_test.cpp keeper_release_test.cpp keeper_signal_test.cpp keeper_stores_test.cpp keeper_trouble_test.cpp
  timer_heap_test.cpp)
redlease_test(handed_in_test
  guard_of_another_client_test.cpp keeper_handed_in_test.cpp keeper_observer_test.cpp short_memory.cpp)
redlease_test(keeper_rules_test keeper_rules_test.cpp short_resources_test.cpp)
redlease_test(replica_acks_test replica_acks_test.cpp)
redlease_test(keeper_names_test keeper_names_test.cpp)
target_link_libraries(keeper_names_test PRIVATE ${CMAKE_DL_LIBS})
redlease_test(keeper_suspend_test keeper_suspend_test.cpp)
set(test_properties PROCESSORS 3)  # few others next to those that keep all cores busy
redlease_test(keeper_load_test keeper_load_test.cpp)
redlease_test(short_memory_test
  short_memory.cpp short_memory_calls_test.cpp short_memory_parts_test.cpp short_memory_test.cpp)
unset(test_properties)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitizers bring a malloc of their own
  redlease_test(allocation_test allocation_test.cpp short_memory.cpp)
endif()
