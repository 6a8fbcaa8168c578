# This test replaces a function of hiredis, so it needs a program of its own.
redlease_test()
