redlease_test(io_test loop_test.cpp loop_threads_test.cpp resolve_test.cpp)
