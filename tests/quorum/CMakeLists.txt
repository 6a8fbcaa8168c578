redlease_test(quorum_test
  VIRTUAL_TIME
    quorum_client_test.cpp quorum_faults_test.cpp quorum_guard_test.cpp quorum_limits_test.cpp quorum_local_queue_test.cpp
    quorum_quarantine_test.cpp quorum_release_test.cpp quorum_renewal_test.cpp quorum_split_test.cpp quorum_suite_test.cpp
    quorum_tls_test.cpp quorum_votes_test.cpp quorum_waiting_test.cpp
  REAL_TIME
    # What real servers do.
    QuorumOfThree/* QuorumOverTls.* *.ServersThatForgetTheScripts* QuorumQuarantine.DurableServer*
    # Processes, races, and symbolic links to sockets.
    *.AForkedChild* *AllGetTheirTurns QuorumGuardOfAnotherClient.* *OneOfThemIsCorrected *.AConnectionToTheFormerServer*)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # too slow for their limits of time
  set(test_properties PROCESSORS 3)  # few others next to those that contend
  redlease_test(quorum_servers_test
    quorum_acl_test.cpp quorum_clock_test.cpp quorum_safety_test.cpp ../safety/contest.cpp ../safety/history.cpp)
  target_compile_definitions(quorum_servers_test PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_link_libraries(quorum_servers_test PRIVATE redlease_wall_clocks)
endif()
