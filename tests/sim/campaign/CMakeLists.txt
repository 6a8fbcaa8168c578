add_executable(simulate checker.cpp fault.cpp history.cpp kinds.cpp main.cpp server_faults.cpp workload.cpp world.cpp)
target_link_libraries(simulate PRIVATE redlease_sim_server)

foreach(topology single sentinel cluster quorum)
  add_test(NAME Simulation.${topology} COMMAND simulate --topology ${topology} --runs 5 --min-acquisitions 200)
endforeach()
add_test(NAME Simulation.SameSeedGivesSameHistory COMMAND sh -ec [[
  trace() { "$0" --seed "$1" --runs 1 --trace | cksum; }
  first=$(trace 6)
  test "$first" = "$(trace 6)"
  test "$first" != "$(trace 7)"]] $<TARGET_FILE:simulate>)
