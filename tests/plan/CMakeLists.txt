redlease_test(plan_test
  orphans_test.cpp quorum_round_test.cpp renewal_plan_replies_test.cpp renewal_plan_test.cpp wait_plan_grant_test.cpp
  wait_plan_subscription_test.cpp wait_plan_test.cpp)
set_target_properties(plan_test PROPERTIES UNITY_BUILD OFF)  # its sources repeat each other's names
if(NOT REDLEASE_TEST_ALL)
  return()
endif()

set(test_properties LABELS long)
redlease_test(simulation_test
  queue_server.cpp queue_simulation.cpp queue_simulation_checks.cpp queue_simulation_client.cpp queue_simulation_holder.cpp
  queue_simulation_network.cpp queue_simulation_test.cpp quorum_server.cpp quorum_simulation.cpp quorum_simulation_checks.cpp
  quorum_simulation_client.cpp quorum_simulation_test.cpp simulation.cpp simulation_checks.cpp simulation_client.cpp
  simulation_test.cpp)
# A hundred thousand simulations are much to do without the optimiser, so it gets the plans as well.
set(plans
  ${PROJECT_SOURCE_DIR}/src/plan/orphans.cpp ${PROJECT_SOURCE_DIR}/src/plan/quorum_round.cpp
  ${PROJECT_SOURCE_DIR}/src/plan/renewal_plan.cpp ${PROJECT_SOURCE_DIR}/src/plan/wait_plan.cpp)
target_sources(simulation_test PRIVATE ${plans})
# In a unity group of the static library they would be linked a second time, with the rest of their group.
set_source_files_properties(${plans} TARGET_DIRECTORY redlease PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_compile_options(simulation_test PRIVATE -O2)
# The precompiled header is for programs without the optimiser.
set_target_properties(simulation_test PROPERTIES UNITY_BUILD OFF DISABLE_PRECOMPILE_HEADERS ON)

redlease_test(against_server_test memory_against_server_test.cpp)
