redlease_test(
  VIRTUAL_TIME
    limits_test.cpp local_queue_test.cpp loss_test.cpp partition_test.cpp regions_test.cpp release_test.cpp
    renewal_test.cpp round_faults_test.cpp server_faults_test.cpp split_votes_test.cpp
  MIXED client_test.cpp guard_test.cpp quarantine_test.cpp recovery_test.cpp votes_test.cpp waiting_test.cpp
  REAL_TIME
    # These tests depend on the behaviour of real servers.
    *.ServersThatForgetTheScripts* QuorumQuarantine.DurableServer* QuorumRestart.* *.RunningMinHold* *LaggingClockEstimate
    # These tests need real processes, threads, descriptors, or symbolic links to sockets.
    *.AForkedChild* *AllGetTheirTurns QuorumGuardOfAnotherClient.* QuorumDescriptors.* *OneOfThemIsCorrected
    *.AConnectionToTheFormerServer*)
