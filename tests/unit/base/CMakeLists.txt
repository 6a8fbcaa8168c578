redlease_test()
# This test must include fmt 9 before redlease. In a unity build, an earlier file would include redlease first.
set_source_files_properties(format_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
