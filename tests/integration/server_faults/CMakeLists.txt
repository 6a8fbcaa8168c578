redlease_test(
  VIRTUAL_TIME connection_storm_test.cpp joined_messages_test.cpp outage_test.cpp overload_test.cpp
  MIXED server_reply_test.cpp server_state_test.cpp
  REAL_TIME ServerState.* LoadingServer.* HostileServer.*)
