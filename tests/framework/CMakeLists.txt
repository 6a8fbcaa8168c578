add_library(redlease_test_support STATIC
  blocking_backend.cpp
  children.cpp
  monitor.cpp
  raw_client.cpp
  raw_reply.cpp
  scripted_server.cpp
  shared_page.cpp
  spy.cpp
  still_server.cpp)
target_include_directories(redlease_test_support PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(redlease_test_support PUBLIC redlease::testing redlease::under_test Threads::Threads PRIVATE fmt::fmt hiredis::hiredis)

# Loaded into servers, which may have another libc, and know no sanitizer.
function(redlease_server_shim name source)
  if(CMAKE_CROSSCOMPILING)  # the servers are this machine's programs, so the shim needs this machine's compiler
    set(shim ${CMAKE_CURRENT_BINARY_DIR}/lib${name}.so)
    add_custom_command(OUTPUT ${shim} DEPENDS ${source} DEPFILE ${shim}.d VERBATIM
      COMMAND c++ -std=c++20 -shared -fPIC -fno-exceptions -Wl,--as-needed -MD -MF ${shim}.d
        ${CMAKE_CURRENT_SOURCE_DIR}/${source} -o ${shim})
    add_custom_target(${name}_for_host DEPENDS ${shim})
    add_library(${name} MODULE IMPORTED GLOBAL)
    set_target_properties(${name} PROPERTIES IMPORTED_LOCATION ${shim})
    add_dependencies(${name} ${name}_for_host)
    return()
  endif()
  add_library(${name} MODULE ${source})
  target_compile_features(${name} PRIVATE cxx_std_20)
  target_compile_options(${name} PRIVATE -fno-exceptions -fno-sanitize=all)
  target_link_options(${name} PRIVATE -fno-sanitize=all LINKER:--as-needed)
endfunction()

# For StillServer.
redlease_server_shim(redlease_still_clock_shim still_clock_shim.cpp)
add_dependencies(redlease_test_support redlease_still_clock_shim)
target_compile_definitions(redlease_test_support PRIVATE
  REDLEASE_STILL_CLOCK_SHIM="$<TARGET_FILE:redlease_still_clock_shim>")

# For tests that use WallClock.
redlease_server_shim(redlease_wall_clock_shim wall_clock_shim.cpp)
add_library(redlease_wall_clocks INTERFACE)
add_dependencies(redlease_wall_clocks redlease_wall_clock_shim)
target_compile_definitions(redlease_wall_clocks INTERFACE
  REDLEASE_WALL_CLOCK_SHIM="$<TARGET_FILE:redlease_wall_clock_shim>")

# For the tests that stage power cuts.
redlease_server_shim(redlease_disk_shim disk_shim.cpp)
