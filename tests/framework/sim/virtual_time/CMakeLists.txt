# redlease_test(VIRTUAL_TIME) links this library. It is an object library, so that the linker takes its RedisServer instead of the
# one in redlease::testing.
add_library(redlease_virtual_time OBJECT EXCLUDE_FROM_ALL redis_server.cpp start.cpp)
target_link_libraries(redlease_virtual_time PUBLIC redlease_sim_server)
# The linker may still load the real RedisServer's object file, to get a template of the standard library that is instantiated
# there. RedisServer is then defined twice, and this option makes the linker keep the first definition, which is ours.
target_link_options(redlease_virtual_time INTERFACE LINKER:--allow-multiple-definition)
