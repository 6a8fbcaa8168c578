redlease_test(kinds_test once_test.cpp once_topologies_test.cpp real_guards_test.cpp
  ../cluster/test_cluster.cpp ../sentinel/sentinel_group.cpp)
target_link_libraries(kinds_test PRIVATE redlease_wall_clocks)
redlease_test(guards_test VIRTUAL_TIME
  async_kinds_test.cpp kvrocks_test.cpp leader_test.cpp misuse_test.cpp multi_guard_test.cpp once_faults_test.cpp share_guard_test.cpp
  queued_release_test.cpp safe_by_default_test.cpp slow_observer_test.cpp target_test.cpp unfenced_test.cpp
  call_metrics_test.cpp failure_streak_test.cpp fenced_read_test.cpp loss_at_release_test.cpp meta_lifetime_test.cpp options_take_effect_test.cpp
  progress_test.cpp renew_with_ttl_test.cpp stop_request_test.cpp wait_limit_test.cpp)
