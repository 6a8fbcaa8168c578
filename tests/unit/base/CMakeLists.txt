redlease_test()
