add_library(redlease_sim_kernel STATIC
  fiber.cpp helper_pools.cpp host.cpp libc_io.cpp libc_system.cpp libc_threads.cpp network.cpp scheduler.cpp stream_socket.cpp)
# One object file, so that a program gets all of its libc functions or none.
set_target_properties(redlease_sim_kernel PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_compile_options(redlease_sim_kernel PRIVATE -O1 -U_FORTIFY_SOURCE)
target_include_directories(redlease_sim_kernel PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(redlease_sim_kernel PUBLIC redlease::under_test fmt::fmt ${CMAKE_DL_LIBS})
