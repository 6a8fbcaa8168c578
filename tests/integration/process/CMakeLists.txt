# AddressSanitizer's malloc may stay locked in a child that is forked while other threads allocate.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=address")
  set(unsuitable fork_load_test.cpp)
endif()
add_compile_definitions(REDLEASE_EXITING_PROGRAM="$<TARGET_FILE:exiting_program>")
redlease_test(VIRTUAL_TIME exit_time_test.cpp LEAVE_OUT exiting_program.cpp ${unsuitable})

add_executable(exiting_program exiting_program.cpp)
target_include_directories(exiting_program PRIVATE ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(exiting_program PRIVATE redlease::under_test OpenSSL::SSL)
add_dependencies(process_test exiting_program)
