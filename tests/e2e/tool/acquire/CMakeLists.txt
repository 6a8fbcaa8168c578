redlease_test(OPTIONAL wait_progress_test.cpp)
