add_executable(simulate checker.cpp fault.cpp history.cpp kinds.cpp main.cpp server_faults.cpp workload.cpp world.cpp)
target_link_libraries(simulate PRIVATE redlease_sim_server)

foreach(topology single sentinel cluster quorum)
  add_test(NAME Simulation.${topology} COMMAND simulate --topology ${topology} --seed 2 --runs 4 --min-acquisitions 100)
endforeach()
add_test(NAME Simulation.SameSeedGivesSameHistory COMMAND sh -ec [[
  first=$("$0" --seed 2 --runs 1 --trace)
  test "$first" = "$("$0" --seed 2 --runs 1 --trace)"]] $<TARGET_FILE:simulate>)
