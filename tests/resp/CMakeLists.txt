redlease_test(wire_test
  connect_test.cpp credential_schedule_test.cpp endpoint_test.cpp round_trip_test.cpp tls_stream_test.cpp tls_test.cpp)
redlease_test(protocol_test
  connection_test.cpp dialer_test.cpp handshake_test.cpp link_test.cpp request_id_test.cpp resp_test.cpp
  server_errors_test.cpp)
redlease_test(other_hiredis_test other_hiredis_test.cpp)
