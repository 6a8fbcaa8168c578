redlease_test()
# fmt 9 must be included before redlease, which another file of a group would prevent.
set_source_files_properties(format_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
