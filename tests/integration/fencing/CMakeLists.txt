redlease_test(
  VIRTUAL_TIME fenced_read_test.cpp unfenced_test.cpp update_once_test.cpp write_outage_test.cpp
  MIXED fencing_token_test.cpp
  REAL_TIME *.FenceGrowsAcrossRestart* *.FenceStopsAtLargestExactNumber* *.FenceSurvivesCorruptHelperKey*)
