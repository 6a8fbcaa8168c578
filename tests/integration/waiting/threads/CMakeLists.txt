# These tests measure the memory of the process, so they stay out of the programs that asan.cmake selects.
redlease_test()
