# The simulated Redis without any I/O. It does not need the simulated kernel, so tests with real sockets can link it too.
add_library(redlease_sim_redis STATIC
  connection_commands.cpp data_commands.cpp dispatch.cpp redis.cpp script_commands.cpp server_commands.cpp)
target_compile_options(redlease_sim_redis PRIVATE -O1)
target_include_directories(redlease_sim_redis PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_include_directories(redlease_sim_redis SYSTEM PRIVATE ${LUA_INCLUDE_DIR})
target_link_libraries(redlease_sim_redis PUBLIC redlease::under_test fmt::fmt PRIVATE ${LUA_LIBRARIES} OpenSSL::Crypto)

add_library(redlease_sim_server STATIC deployment.cpp node.cpp server_loop.cpp)
target_link_libraries(redlease_sim_server PUBLIC redlease_sim_redis redlease_sim_kernel)
set_target_properties(redlease_sim_redis redlease_sim_server PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
