redlease_test(lease_test bounds_test.cpp lease_guard_test.cpp lease_state_test.cpp observer_test.cpp wait_test.cpp)
redlease_test(late_reply_test late_reply_test.cpp)
redlease_test(promises_test
  promise_1_validity_test.cpp promise_2_outcomes_test.cpp promise_3_token_test.cpp promise_4_compare_test.cpp
  promise_5_fence_test.cpp promise_6_doubt_test.cpp promise_8_deadline_test.cpp promise_9_destructors_test.cpp
  promise_10_interop_test.cpp)
