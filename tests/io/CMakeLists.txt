redlease_test(io_test assertion_test.cpp helper_pool_test.cpp loop_test.cpp loop_threads_test.cpp)
redlease_test(resolve_test VIRTUAL_TIME resolve_test.cpp REAL_TIME Resolve.* *OnStop *SixteenThreads *ProcessExit)
