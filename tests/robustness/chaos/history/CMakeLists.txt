# These tests read the file that the test Chaos.one writes.
redlease_test(PROPERTIES FIXTURES_REQUIRED chaos_history)
target_compile_definitions(chaos_history_test PRIVATE CHAOS_HISTORY="${history}")
