# Situations of real deployments, through the public API and with real servers only.
file(GLOB sources CONFIGURE_DEPENDS *_test.cpp)
redlease_test(deployment_test ${sources} ../cluster/test_cluster.cpp ../sentinel/sentinel_group.cpp)
target_link_libraries(deployment_test PRIVATE redlease_wall_clocks)
# It replaces getaddrinfo.
redlease_test(dns_test dns/dns_test.cpp)
target_link_libraries(dns_test PRIVATE ${CMAKE_DL_LIBS})
