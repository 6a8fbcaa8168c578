# These tests replace getaddrinfo, so they need a program of their own.
redlease_test()
target_link_libraries(connections_dns_test PRIVATE ${CMAKE_DL_LIBS})
