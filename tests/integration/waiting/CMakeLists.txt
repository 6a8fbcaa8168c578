# The files queue_*_test.cpp test the scripts of the queue at a real server. The others test waiting Clients.
redlease_test(VIRTUAL_TIME
  cancellation_test.cpp channels_test.cpp crashes_test.cpp cut_connection_test.cpp denied_commands_test.cpp fairness_test.cpp
  foreign_clients_test.cpp frozen_waiter_test.cpp hand_over_faults_test.cpp lock_delay_test.cpp many_waiters_test.cpp
  server_faults_test.cpp slow_link_test.cpp unread_replies_test.cpp wait_limit_test.cpp wait_test.cpp)
