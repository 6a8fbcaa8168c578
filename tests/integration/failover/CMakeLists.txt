redlease_test(
  VIRTUAL_TIME failover_test.cpp suspension_test.cpp
  OPTIONAL cluster_resharding_test.cpp sentinel_limits_test.cpp
  MIXED ack_group_test.cpp replica_acks_test.cpp
  REAL_TIME
    # These tests check the behaviour of real servers.
    *.SlowReplicaConfirms* *.AReplicaHasTheLease* *.AckCountsForNoOther* *.WaitersLease* *.ARefusedWait* *SentinelsAreDown
    *.ReplicaThatLacksBless*
    # This test needs real threads.
    *.MissingLeaseFailsNoOther*)
