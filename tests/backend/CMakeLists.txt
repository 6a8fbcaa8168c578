redlease_test(memory_backend_test memory_leave_test.cpp memory_queue_test.cpp memory_backend_test.cpp)
redlease_test(command_test command_test.cpp execute_test.cpp in_doubt_requests_test.cpp withdrawal_queue_test.cpp)
redlease_test(redis_backend_test redis_backend_test.cpp)
redlease_test(script_rules_test grant_rules_test.cpp script_rules_test.cpp share_rules_test.cpp)
target_compile_definitions(script_rules_test PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
redlease_test(faults_test
  VIRTUAL_TIME
    ack_group_test.cpp acl_test.cpp cut_test.cpp memory_wait_test.cpp node_rules_test.cpp one_connection_test.cpp
    pool_test.cpp proxy_test.cpp server_reply_test.cpp server_state_test.cpp tls_advice_test.cpp
  REAL_TIME
    # What a real server does.
    Acl.* ServerState.* LoadingServer.* HostileServer.* TlsAdvice.* *.TheSameNameInTwoDatabases* *.SlowReplicaConfirms*
    # Real threads.
    *.ManyThreadsShareOne* *.TwoHundredContenders* *.MissingLeaseFailsNoOther* *.CallersGetOwnReplies*)
target_compile_definitions(faults_test_objects PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
redlease_test(replica_acks_test
  VIRTUAL_TIME replica_acks_test.cpp
  REAL_TIME *.AReplicaHasTheLease* *.AckCountsForNoOther* *.WaitersLease* *.ARefusedWait* *SentinelsAreDown)
if(NOT REDLEASE_TEST_ALL)
  return()
endif()

set(test_properties LABELS long)
redlease_test(against_server_test memory_against_server_test.cpp)
