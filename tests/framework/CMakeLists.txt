# This target also precompiles the headers that most tests include, because parsing them took a third of the tests' build time.
# Each test must still include the headers that it uses.
add_library(redlease_test_main OBJECT main.cpp)
target_link_libraries(redlease_test_main PRIVATE redlease::under_test fmt::fmt GTest::gtest)
target_precompile_headers(redlease_test_main PRIVATE
  <fmt/format.h> <gtest/gtest.h> <redlease/redlease.hpp> <future> <map> <set> <sstream>
  <algorithm> <array> <atomic> <chrono> <condition_variable> <filesystem> <fstream> <functional> <memory> <mutex> <optional>
  <random> <stop_token> <string> <string_view> <thread> <variant> <vector> common_instances.hpp)

# The fixtures and helpers that several folders of tests share. Each is compiled once.
add_library(redlease_test_support STATIC
  clients/blocking_backend.cpp clients/spy.cpp
  common_instances.cpp
  fixtures/leases.cpp
  process/children.cpp process/shared_page.cpp
  safety/aof_history.cpp safety/contest.cpp safety/journal.cpp
  servers/certificates.cpp servers/frozen_clock_server.cpp servers/monitor.cpp servers/raw_client.cpp servers/raw_reply.cpp
  servers/scripted_server.cpp servers/sentinel_group.cpp servers/test_cluster.cpp)
target_include_directories(redlease_test_support PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_compile_definitions(redlease_test_support PUBLIC REDLEASE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
target_link_libraries(redlease_test_support
  PUBLIC redlease::testing redlease::under_test fmt::fmt hiredis::hiredis OpenSSL::SSL OpenSSL::Crypto GTest::gtest)
use_precompiled_header(redlease_test_support)
set_source_files_properties(common_instances.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)

if(TARGET redlease_tool)
  add_library(redlease_tool_support STATIC EXCLUDE_FROM_ALL
    tool/doctor.cpp tool/job_shell.cpp tool/json.cpp tool/terminal.cpp tool/tool.cpp)
  target_compile_definitions(redlease_tool_support PUBLIC REDLEASE_TOOL="$<TARGET_FILE:redlease_tool>")
  target_link_libraries(redlease_tool_support PUBLIC nlohmann_json::nlohmann_json)
  compile_as_test(redlease_tool_support)
  add_dependencies(redlease_tool_support redlease_tool)
endif()

# Builds a shim, which is a library that tests load into a server with LD_PRELOAD. It is built without exceptions and sanitizers,
# because the server may use another libc and has no sanitizer runtime.
function(redlease_server_shim name source)
  if(CMAKE_CROSSCOMPILING)  # the servers run on the build host, so the shim needs the host's compiler
    set(shim ${CMAKE_CURRENT_BINARY_DIR}/lib${name}.so)
    add_custom_command(OUTPUT ${shim} DEPENDS ${source} DEPFILE ${shim}.d VERBATIM
      COMMAND c++ -std=c++23 -shared -fPIC -fno-exceptions -Wl,--as-needed -MD -MF ${shim}.d
        ${CMAKE_CURRENT_SOURCE_DIR}/${source} -o ${shim})
    add_custom_target(${name}_for_host DEPENDS ${shim})
    add_library(${name} MODULE IMPORTED GLOBAL)
    set_target_properties(${name} PROPERTIES IMPORTED_LOCATION ${shim})
    add_dependencies(${name} ${name}_for_host)
    return()
  endif()
  add_library(${name} MODULE ${source})
  target_compile_features(${name} PRIVATE cxx_std_23)
  target_compile_options(${name} PRIVATE -fno-exceptions -fno-sanitize=all)
  target_link_options(${name} PRIVATE -fno-sanitize=all LINKER:--as-needed)
endfunction()

# The fixtures get the path of each shim as a macro, such as REDLEASE_DISK_SHIM.
foreach(shim disk_shim frozen_clock_shim wall_clock_shim)
  redlease_server_shim(redlease_${shim} servers/${shim}.cpp)
  add_dependencies(redlease_test_support redlease_${shim})
  string(TOUPPER REDLEASE_${shim} macro)
  target_compile_definitions(redlease_test_support PUBLIC ${macro}="$<TARGET_FILE:redlease_${shim}>")
endforeach()

add_subdirectory(sim)
add_test_folders()
