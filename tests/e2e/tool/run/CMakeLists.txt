add_compile_definitions(REDLEASE_WITHOUT_MAIN_THREAD="$<TARGET_FILE:without_main_thread>")
redlease_test(OPTIONAL idle_cost_test.cpp LEAVE_OUT without_main_thread.cpp)

add_executable(without_main_thread without_main_thread.cpp)
# This replaces the libraries that the parent folder links to all programs.
set_target_properties(without_main_thread PROPERTIES LINK_LIBRARIES Threads::Threads)
# AddressSanitizer aborts a program that joins its main thread.
target_compile_options(without_main_thread PRIVATE -fno-sanitize=all)
target_link_options(without_main_thread PRIVATE -fno-sanitize=all)
add_dependencies(tool_run_test without_main_thread)
