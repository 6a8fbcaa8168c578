redlease_test(VIRTUAL_TIME guard_kinds_test.cpp timing_test.cpp)
