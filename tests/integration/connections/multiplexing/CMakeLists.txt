# These tests start a thousand threads, so they stay out of the programs that asan.cmake selects.
redlease_test()
