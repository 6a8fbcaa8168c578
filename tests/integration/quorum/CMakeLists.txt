redlease_test(
  VIRTUAL_TIME
    limits_test.cpp local_queue_test.cpp partition_test.cpp release_test.cpp renewal_test.cpp round_faults_test.cpp
    server_faults_test.cpp
  MIXED client_test.cpp guard_test.cpp quarantine_test.cpp recovery_test.cpp votes_test.cpp waiting_test.cpp
  REAL_TIME
    # What real servers do.
    *.ServersThatForgetTheScripts* QuorumQuarantine.DurableServer* QuorumRestart.* *.RunningMinHold* *LaggingClockEstimate
    # Processes, races, descriptors, and symbolic links to sockets.
    *.AForkedChild* *AllGetTheirTurns QuorumGuardOfAnotherClient.* QuorumDescriptors.* *OneOfThemIsCorrected
    *.AConnectionToTheFormerServer*)
