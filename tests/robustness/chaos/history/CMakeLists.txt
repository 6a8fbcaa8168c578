# These tests read the file that the test Chaos.one writes, so run them with the folder above: tests/robustness/chaos.
redlease_test(PROPERTIES FIXTURES_REQUIRED chaos_history)
target_compile_definitions(chaos_history_test PRIVATE CHAOS_HISTORY="${history}")
