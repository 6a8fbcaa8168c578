redlease_test(
  VIRTUAL_TIME
    acquire_outcomes_test.cpp call_deadline_test.cpp invalid_arguments_test.cpp late_reply_test.cpp lease_state_test.cpp
    many_names_test.cpp meta_lifetime_test.cpp min_hold_test.cpp options_take_effect_test.cpp owner_token_test.cpp
    renew_with_ttl_test.cpp retry_and_doubt_test.cpp unknown_outcome_test.cpp validity_test.cpp withdrawal_test.cpp
  MIXED destructor_test.cpp token_comparison_test.cpp
  REAL_TIME
    # These tests check the behaviour of a real server.
    *.ScriptsMayBeFlushed* *.EarlyExpiryByServerClock*
    # This test needs real signals.
    *.NothingIsPrintedAndNoSignalIsRaised*)
