redlease_test(plan_test
  quorum_round_test.cpp renewal_plan_replies_test.cpp renewal_plan_test.cpp wait_plan_grant_test.cpp
  wait_plan_subscription_test.cpp wait_plan_test.cpp)
set_target_properties(plan_test PROPERTIES UNITY_BUILD OFF)  # its sources repeat each other's names
