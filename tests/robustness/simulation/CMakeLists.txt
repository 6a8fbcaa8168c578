if(NOT TARGET redlease_sim_server)  # tests/framework/sim/CMakeLists.txt says when it is missing
  return()
endif()
add_executable(simulate history.cpp main.cpp world.cpp
  call.cpp checker.cpp data_check.cpp formats.cpp ledger.cpp write_check.cpp
  convoy.cpp counter_update.cpp data_calls.cpp exclusive.cpp kinds.cpp process.cpp value_update.cpp worker.cpp
  fault.cpp server_faults.cpp topology_faults.cpp
  connection_experiments.cpp crowd.cpp experiment.cpp lease_experiments.cpp load_experiments.cpp
  quorum_experiments.cpp)
target_link_libraries(simulate PRIVATE redlease_sim_server redlease_sim_libc)

foreach(topology single sentinel cluster quorum)
  add_test(NAME Simulation.${topology} COMMAND simulate --topology ${topology} --seed 2 --runs 4 --min-acquisitions 100)
endforeach()
if(NOT REDLEASE_TEST_ALL)  # the remaining tests are slow and seldom fail
  return()
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS regression_seeds.txt)
file(STRINGS regression_seeds.txt regressions REGEX "^[a-z]")
foreach(line IN LISTS regressions)
  string(REGEX MATCH "^([a-z]+) +([0-9]+)" _ "${line}")
  add_test(NAME Simulation.${CMAKE_MATCH_1}.Seed${CMAKE_MATCH_2}
    COMMAND simulate --topology ${CMAKE_MATCH_1} --seed ${CMAKE_MATCH_2} --runs 1)
endforeach()
add_test(NAME Simulation.SameSeedGivesSameHistory COMMAND sh -ec [[
  first=$("$0" --seed 2 --runs 1 --trace)
  test "$first" = "$("$0" --seed 2 --runs 1 --trace)"]] $<TARGET_FILE:simulate>)
