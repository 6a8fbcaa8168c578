# GLOBAL, because the tests also use the targets that these packages import.
find_package(CLI11 2.1 QUIET GLOBAL)
find_package(nlohmann_json 3.10 QUIET GLOBAL)
if(NOT CLI11_FOUND OR NOT nlohmann_json_FOUND)
  set(needs "it needs CLI11 2.1 and nlohmann_json 3.10. Debian and Ubuntu have them as "
    "libcli11-dev and nlohmann-json3-dev.")
  if(REDLEASE_BUILD_TOOL STREQUAL "AUTO")
    message(STATUS "The redlease tool is not built: " ${needs})
    return()
  endif()
  message(FATAL_ERROR "The redlease tool cannot be built: " ${needs} " REDLEASE_BUILD_TOOL=OFF leaves it out.")
endif()

# These layers handle each lease of a listing, of which there may be a million.
add_library(redlease_tool_listing OBJECT
  base/exit_code.cpp
  base/flags.cpp
  base/glob.cpp
  base/inherited.cpp
  base/output.cpp
  base/participant.cpp
  base/printer.cpp
  base/quantity.cpp
  base/shell_word.cpp
  base/stop_on_signal.cpp
  base/table.cpp
  base/text.cpp
  leases/changes.cpp
  leases/follower.cpp
  leases/holders.cpp
  leases/job_status.cpp
  leases/lease_order.cpp
  leases/lease_scan.cpp
  leases/release_retries.cpp
  leases/servers.cpp
  view/latencies.cpp
  view/lease_json.cpp
  view/lease_table.cpp
  view/live_screen.cpp
  view/out_file.cpp
  view/progress.cpp
  view/status_line.cpp
  view/timeline.cpp
  view/timeline_svg.cpp
  view/watch_view.cpp)

# This library gives all of the tool except main(), so that tests can link it too. Its own code spends its time waiting for the
# server or for a command, so it needs little optimization.
add_library(redlease_tool_parts STATIC
  commands/acquire.cpp
  commands/bench.cpp
  commands/break.cpp
  commands/command_line.cpp
  commands/help.cpp
  commands/jobs.cpp
  commands/kinds.cpp
  commands/lease_options.cpp
  commands/ls.cpp
  commands/once.cpp
  commands/reset.cpp
  commands/run.cpp
  commands/run_tool.cpp
  commands/show.cpp
  commands/trace.cpp
  commands/wait.cpp
  commands/watch.cpp
  doctor/clocks.cpp
  doctor/cluster.cpp
  doctor/cluster_view.cpp
  doctor/doctor.cpp
  doctor/durability.cpp
  doctor/facts.cpp
  doctor/host.cpp
  doctor/independence.cpp
  doctor/keys.cpp
  doctor/leases.cpp
  doctor/memory.cpp
  doctor/permissions.cpp
  doctor/probe.cpp
  doctor/quorum.cpp
  doctor/replicas.cpp
  doctor/report.cpp
  doctor/report_json.cpp
  doctor/scratch.cpp
  doctor/sentinels.cpp
  doctor/topology.cpp
  input/cli11.cpp
  input/context.cpp
  input/duration.cpp
  input/duration_option.cpp
  input/input_file.cpp
  input/names.cpp
  input/password_scope.cpp
  input/server_url.cpp
  input/settings.cpp
  input/suggestions.cpp
  input/usage_error.cpp
  process/command.cpp
  process/descendants.cpp
  process/events.cpp
  process/helper_process.cpp
  process/process_groups.cpp
  process/process_table.cpp
  process/supervisor.cpp
  process/terminal.cpp
  process/watchdog.cpp
  process/witness.cpp)
target_compile_options(redlease_tool_parts PRIVATE ${light_optimization})
target_sources(redlease_tool_parts INTERFACE $<TARGET_OBJECTS:redlease_tool_listing>)

foreach(target redlease_tool_listing redlease_tool_parts)
  target_include_directories(${target} PUBLIC ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(${target} PUBLIC redlease::redlease CLI11::CLI11 fmt::fmt nlohmann_json::nlohmann_json)
  # Each is one group, since CLI11 and nlohmann_json are slow to compile. Neither has to wait for the library.
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0 OPTIMIZE_DEPENDENCIES ON CXX_EXTENSIONS OFF)
endforeach()

add_executable(redlease_tool main.cpp)
# The linker keeps the first copy of an inline function that it sees, so the fully optimized code comes first.
target_link_libraries(redlease_tool PRIVATE redlease::redlease redlease_tool_parts)
set_target_properties(redlease_tool PROPERTIES OUTPUT_NAME redlease CXX_EXTENSIONS OFF)
if(REDLEASE_INSTALL)
  install(TARGETS redlease_tool COMPONENT tool)
  install(FILES completions/redlease.bash RENAME redlease COMPONENT tool
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
  install(FILES completions/_redlease DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions COMPONENT tool)
  # The tool's messages point to these pages, so an operator needs them even without the development files.
  install(FILES ${PROJECT_SOURCE_DIR}/docs/incidents.md ${PROJECT_SOURCE_DIR}/docs/server.md
    DESTINATION ${CMAKE_INSTALL_DOCDIR}/docs COMPONENT tool)

  find_program(REDLEASE_LOWDOWN lowdown)
  if(REDLEASE_LOWDOWN)
    set(man_page ${CMAKE_CURRENT_BINARY_DIR}/redlease.1)
    # If SOURCE_DATE_EPOCH is set, this gives that date instead of today's.
    string(TIMESTAMP date "%Y-%m-%d" UTC)
    add_custom_command(OUTPUT ${man_page}
      COMMAND ${CMAKE_COMMAND} -DLOWDOWN=${REDLEASE_LOWDOWN} -DINPUT=${PROJECT_SOURCE_DIR}/docs/tool.md -DOUTPUT=${man_page}
        -DVERSION=${PROJECT_VERSION} -DDATE=${date} -P ${PROJECT_SOURCE_DIR}/cmake/man_page.cmake
      DEPENDS ${PROJECT_SOURCE_DIR}/docs/tool.md ${PROJECT_SOURCE_DIR}/cmake/man_page.cmake VERBATIM)
    add_custom_target(redlease_man_page ALL DEPENDS ${man_page})
    install(FILES ${man_page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT tool)
  else()
    message(STATUS "The man page of redlease is not built: it needs lowdown.")
  endif()
endif()
