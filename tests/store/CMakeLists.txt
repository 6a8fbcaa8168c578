redlease_test(memory_store_test
  memory_crowd_test.cpp memory_leave_test.cpp memory_queue_test.cpp memory_store_test.cpp memory_wait_test.cpp)
set_target_properties(memory_store_test PROPERTIES UNITY_BUILD OFF)  # its sources repeat each other's names
redlease_test(command_test command_test.cpp)
redlease_test(redis_store_test redis_store_test.cpp)
redlease_test(script_rules_test grant_rules_test.cpp script_rules_test.cpp share_rules_test.cpp)
redlease_test(node_rules_test ack_group_test.cpp node_rules_test.cpp one_connection_test.cpp)
redlease_test(slow_link_test slow_link_test.cpp)
redlease_test(faults_test
  acl_test.cpp cut_test.cpp pool_test.cpp proxy_test.cpp server_reply_test.cpp server_state_test.cpp tls_advice_test.cpp)
target_compile_definitions(faults_test PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
