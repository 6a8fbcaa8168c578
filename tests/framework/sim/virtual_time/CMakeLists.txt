# What redlease_test(VIRTUAL_TIME) links. Objects, so that they come before those of redlease::testing.
add_library(redlease_virtual_time OBJECT EXCLUDE_FROM_ALL redis_server.cpp start.cpp)
target_link_libraries(redlease_virtual_time PUBLIC redlease_sim_server)
