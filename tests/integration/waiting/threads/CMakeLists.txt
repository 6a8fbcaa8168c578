# These tests measure the memory of the process, so they have a program of their own, which tests/asan.cmake does not link with
# AddressSanitizer.
redlease_test()
