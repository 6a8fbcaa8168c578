# Labels of GoogleTest tests. CTest includes this file when it has discovered the tests of a program.

# Optional tests, by their names. They run only with REDLEASE_TEST_ALL.
set(label_dashboard "^Promtool\\.")
set(label_terminal "^ToolProgress\\.|^Completion\\.ZshCompletionIsValidAndMatchesTool")  # tmux and zsh
string(JOIN "|" label_long
  "^Safety(AmongThreads|AmongProcesses|OnABadNetwork)\\." "^(Quorum|Sentinel)Contention\\."
  "SurviveOneFailedAllocation$|^QuorumAcl\\.EachCommand" "^EventQueueDelivery\\.FullQueue"
  "^ClusterAddress\\.|^ClusterResharding\\.|^SentinelLimits\\.|/Multiplexing\\..*/(sentinel|cluster)$"
  "^Doctor(Deployments|Products|Replication|Quorum|Sentinel)\\.|/DoctorDeployment\\.|/DoctorHealthyServer|^Doctor\\.Unresponsive"
  "^ToolRun\\.KilledToolsCommand|^ToolQuorum\\.RunSurvives|^ToolQuorum\\.LsSkips"
  "^ToolRunLost\\.LeaseFoundGoneDuringGraceKillsCommandImmediately")

# `timing_suites`: a regular expression for the suites that use EXPECT_IN_TIME.
function(label_tests tests timing_suites all)
  foreach(test IN LISTS tests)
    set(labels "")
    foreach(label dashboard terminal long)
      if(test MATCHES "${label_${label}}")
        list(APPEND labels ${label})
      endif()
    endforeach()
    if(labels AND NOT all)
      set_tests_properties("${test}" PROPERTIES DISABLED TRUE)
    endif()
    if(timing_suites AND test MATCHES "(^|/)(${timing_suites})\\.")
      list(APPEND labels timing)
    endif()
    set_tests_properties("${test}" PROPERTIES LABELS "${labels}")
  endforeach()
endfunction()
