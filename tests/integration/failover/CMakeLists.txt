redlease_test(
  VIRTUAL_TIME failover_test.cpp
  MIXED ack_group_test.cpp replica_acks_test.cpp
  REAL_TIME
    # What real servers do.
    *.SlowReplicaConfirms* *.AReplicaHasTheLease* *.AckCountsForNoOther* *.WaitersLease* *.ARefusedWait* *SentinelsAreDown
    # Real threads.
    *.MissingLeaseFailsNoOther*)
