redlease_test()
set_target_properties(plan_test PROPERTIES UNITY_BUILD OFF)  # its sources repeat each other's names
