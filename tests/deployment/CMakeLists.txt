# Situations of real deployments, through the public API.
redlease_test(deployment_test
  cluster_address_test.cpp cluster_resharding_test.cpp fence_retention_test.cpp managed_test.cpp multiplexing_test.cpp
  protocol/newer_format_test.cpp protocol/older_release_test.cpp sentinel_address_test.cpp thread_names_test.cpp tls_files_test.cpp url_test.cpp
  ../cluster/test_cluster.cpp ../sentinel/sentinel_group.cpp)
target_link_libraries(deployment_test PRIVATE redlease_wall_clocks)
target_compile_definitions(deployment_test PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
redlease_test(topology_test VIRTUAL_TIME
  exit_time_test.cpp failover_test.cpp outage_test.cpp overload_test.cpp quorum_round_faults_test.cpp rotation_test.cpp
  sick_connection_test.cpp slow_network_test.cpp)
redlease_test(recovery_test
  VIRTUAL_TIME credentials_test.cpp hand_over_test.cpp quorum_test.cpp
  REAL_TIME
    # What a real server does.
    ExpiredLogin.* SentinelLogin.* QuorumRestart.* *.RunningMinHold* *LaggingClockEstimate
    # Real threads, fork and descriptors.
    *.ProviderIsCalledOnce* *.ForkedChild* QuorumDescriptors.*)
target_link_libraries(recovery_test_objects PUBLIC redlease_wall_clocks)
# It replaces getaddrinfo.
redlease_test(dns_test dns/dns_test.cpp)
target_link_libraries(dns_test PRIVATE ${CMAKE_DL_LIBS})
