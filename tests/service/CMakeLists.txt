# It replaces operator new. In one unit with the tests, g++ inlines that and warns of free().
set_source_files_properties(short_memory.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
redlease_test(renewer_test
  renewer_callback_test.cpp renewer_life_test.cpp renewer_lost_test.cpp renewer_memory_test.cpp renewer_orphan_test.cpp
  renewer_process_test.cpp renewer_release_test.cpp renewer_signal_test.cpp renewer_stores_test.cpp renewer_faults_test.cpp
  timer_heap_test.cpp)
redlease_test(handed_in_test
  guard_of_another_client_test.cpp renewer_handed_in_test.cpp renewer_observer_test.cpp short_memory.cpp)
redlease_test(renewer_rules_test renewer_rules_test.cpp short_resources_test.cpp)
redlease_test(replica_acks_test replica_acks_test.cpp)
redlease_test(renewer_names_test renewer_names_test.cpp)
target_link_libraries(renewer_names_test PRIVATE ${CMAKE_DL_LIBS})
redlease_test(renewer_suspend_test renewer_suspend_test.cpp)
set(test_properties PROCESSORS 3)  # few others next to those that keep all cores busy
redlease_test(renewer_load_test renewer_load_test.cpp)
redlease_test(short_memory_test
  short_memory.cpp short_memory_calls_test.cpp short_memory_parts_test.cpp short_memory_test.cpp)
unset(test_properties)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitizers bring a malloc of their own
  redlease_test(allocation_test allocation_test.cpp short_memory.cpp)
endif()
