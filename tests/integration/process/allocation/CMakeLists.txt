# These tests replace malloc and operator new, so they need a program of their own.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")  # sanitizers bring a malloc of their own
  set(unsuitable no_allocation_test.cpp)
endif()
redlease_test(LEAVE_OUT ${unsuitable})
# If a unity build compiles the hook together with the tests, g++ inlines operator new and wrongly warns about the call of free().
set_source_files_properties(allocation_hook.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
