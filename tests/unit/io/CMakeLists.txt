redlease_test(MIXED resolve_test.cpp REAL_TIME Resolve.* *OnStop *SixteenThreads *ProcessExit)
