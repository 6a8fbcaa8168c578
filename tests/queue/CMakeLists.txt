# The scripts, at a real server.
redlease_test(queue_test
  min_hold_queue_test.cpp queue_cost_test.cpp queue_dead_test.cpp queue_faults_test.cpp queue_handover_test.cpp
  queue_keys_test.cpp queue_leave_test.cpp queue_reserve_test.cpp queue_script_test.cpp)
redlease_test(queue_threads_test ../safety/history.cpp queue_threads_test.cpp)
redlease_test(queue_client_test
  VIRTUAL_TIME
    min_hold_test.cpp queue_channel_test.cpp queue_cut_test.cpp queue_death_test.cpp queue_denied_test.cpp
    queue_fair_test.cpp queue_foreign_test.cpp queue_server_test.cpp queue_shared_test.cpp queue_stop_test.cpp
    queue_unread_test.cpp slow_link_test.cpp)
