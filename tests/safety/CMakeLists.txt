redlease_test(safety_test
  contest.cpp history.cpp hung_leader_test.cpp safety_history_test.cpp safety_processes_test.cpp)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")  # it cannot follow a fork of a process that has threads
  target_sources(safety_test PRIVATE safety_network_test.cpp)
endif()
redlease_test(server_clock_test server_clock_test.cpp)
target_link_libraries(server_clock_test PRIVATE redlease_wall_clocks)
redlease_test(power_cut_test power_cut_test.cpp)
add_dependencies(power_cut_test redlease_disk_shim)
target_compile_definitions(power_cut_test PRIVATE REDLEASE_DISK_SHIM="$<TARGET_FILE:redlease_disk_shim>")
