file(GLOB sources CONFIGURE_DEPENDS *.cpp)
redlease_test(kinds_test ${sources} ../cluster/test_cluster.cpp ../sentinel/sentinel_group.cpp)
target_link_libraries(kinds_test PRIVATE redlease_wall_clocks)
