# The scheduler and the network. They replace no function of libc, so programs that run in real time can link them too.
add_library(redlease_sim_kernel STATIC fiber.cpp host.cpp network.cpp scheduler.cpp stream_socket.cpp)
target_include_directories(redlease_sim_kernel PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(redlease_sim_kernel PUBLIC redlease::under_test fmt::fmt ${CMAKE_DL_LIBS})

# The replacements for libc's functions. This is an object library, so that a program links all of them and not just some.
add_library(redlease_sim_libc OBJECT helper_pools.cpp libc_io.cpp libc_system.cpp libc_threads.cpp)
target_link_libraries(redlease_sim_libc PUBLIC redlease_sim_kernel)

foreach(part redlease_sim_kernel redlease_sim_libc)
  set_target_properties(${part} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  target_compile_options(${part} PRIVATE -O1 -U_FORTIFY_SOURCE)
endforeach()
