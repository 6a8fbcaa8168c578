# Assigns labels to GoogleTest tests. CTest includes this file when it has discovered the tests of a program.

# These patterns match the names of the optional tests, which run only with REDLEASE_TEST_ALL.
set(label_dashboard "^Promtool\\.")
set(label_terminal "^ToolProgress\\.|^Completion\\.ZshCompletionIsValidAndMatchesTool")  # need tmux or zsh
string(JOIN "|" label_long
  "^Safety(AmongProcesses|OnABadNetwork)\\." "^PowerCuts\\." "^HungLeader\\." "^(Quorum|Sentinel)Contention\\."
  "^ExactlyOnce\\." "^SentinelFailoverInProgress\\.Announcement"
  "^GuardEndStress\\." "^Quorum(RandomRegions|RegionsWithSeveralNames)\\."
  "^ServerConformance\\." "^SimulatedReplies\\." "^QuorumAcl\\.EachCommand" "^EventQueueDelivery\\.FullQueue"
  "^WithdrawalQueueTest\\.FullQueue" "^QueuedReleaseFarAway\\.Thousands"
  "^ClusterAddress\\.|^ClusterResharding\\.|^SentinelLimits\\.|/Multiplexing\\..*/(sentinel|cluster|quorum)$"
  "/(Overload|Rotation)\\..*/quorum$|^QueueThreads\\.ManyNames|^HungNode\\.ClientEnds"
  "^Doctor(Deployments|Products|Replication|Quorum|Sentinel|UnsafeSettings)\\.|/DoctorDeployment\\.|/DoctorHealthyServer|^Doctor\\.Unresponsive"
  "^ToolRun\\.(KilledToolsCommand|IdleTool)|^ToolQuorum\\.RunSurvives|^ToolQuorum\\.LsSkips"
  "/Outage\\..*/(Plain|LongStop|RenewInterval|OnlyRegular)" "^SlotMapConnections\\.(AtMostFour|FormerPrimaryIsNotBelieved)"
  "^ManyReaders\\.|^ToolSizes\\.ShowNames|/KilledTool\\..*/(nested_run|orphan)"
  "^ToolRunLost\\.LeaseFoundGoneDuringGraceKillsCommandImmediately")

function(label_tests tests all)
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
    set_tests_properties("${test}" PROPERTIES LABELS "${labels}")
  endforeach()
endfunction()
