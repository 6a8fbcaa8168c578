redlease_test(cluster_move_test VIRTUAL_TIME cluster_move_test.cpp)
set(test_in_one_process TRUE)  # a cluster needs two seconds before it takes writes
redlease_test(cluster_test cluster_nodes_test.cpp cluster_suite_test.cpp cluster_tls_acks_test.cpp slots_test.cpp test_cluster.cpp)
target_compile_definitions(cluster_test PRIVATE REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
