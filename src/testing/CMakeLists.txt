# A server and a proxy for the tests of programs, and for ours. It needs nothing of the library but headers, so it goes with
# the static one, the shared one and src.hpp.
add_library(redlease_testing STATIC
  command_names.cpp
  event_loop.cpp
  fault_pipe.cpp
  fault_link.cpp
  fault_proxy.cpp
  redis_server.cpp
  server_launch.cpp
  sockets.cpp
  temp_dir.cpp)
# An object file of its own, so that tests in virtual time can link another RedisServer.
set_source_files_properties(redis_server.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_library(redlease::testing ALIAS redlease_testing)
target_include_directories(redlease_testing PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
target_compile_features(redlease_testing PUBLIC cxx_std_23)
target_link_libraries(redlease_testing PUBLIC Threads::Threads)
set_target_properties(redlease_testing PROPERTIES
  EXPORT_NAME testing
  OUTPUT_NAME redlease-testing
  CXX_EXTENSIONS OFF
  POSITION_INDEPENDENT_CODE ON)
if(NOT REDLEASE_INSTALL)  # inside another project, only if it is used
  set_property(TARGET redlease_testing PROPERTY EXCLUDE_FROM_ALL ON)
endif()
