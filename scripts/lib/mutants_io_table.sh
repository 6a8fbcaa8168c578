# The table of `scripts/mutants --io`: rule, source, change, program and test. Sourced.
# A rule is written as it is when the line is there. The change takes it away.

script() { mutant "$1" "store/redis/lua/$2.lua" "${@:3}"; }

# --- Acquiring ---
script 'an error of GET is reported and not taken for a free key' acquire "/'GET', holder.err, key/d" \
  script_rules_test ScriptRules.ARefusedGetIsNoFreeKey
script 'a lease is busy for another token' acquire 's/^if holder and holder ~= token then/if false then/' \
  queue_test QueueOrder.WaitersAreOrderedByFirstRequest
script 'the last request leaves the queue' acquire 's/return leave() or {BUSY/return {BUSY/' \
  queue_test QueueLeave.LastRequestLeavesQueue
script 'the queue entry of a waiter without a subscription names none' acquire "/^    if channel_id == '-' then own_entry/d" \
  script_rules_test ScriptRules.ReservingWaiterIsQueuedWithoutChannel
script 'a waiter that polls again keeps its position' acquire "s/'ZADD', queue_key, 'NX', /'ZADD', queue_key, /" \
  queue_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a waiter whose queue entry was lost gets its old position back' acquire "s/local place = arrival/local place = now/" \
  queue_test QueueOrder.WaiterRegainsPositionAfterQueueDeletion
script 'a waiter is told if the server refuses it a position in the queue' acquire "/'ZADD', added.err/d" \
  queue_test QueueReserve.UserDeniedEnqueuePollsAndIsNotifiedOnce
script 'a token has one position' acquire "s/call('ZREM', queue_key, other_form)/0/" \
  queue_test QueueLeave.UnreachableWaiterHasOneEntryAndRemovesItOnLeave
script 'the queue expires' acquire "s/local set = call('PEXPIRE', queue_key, queue_life)/local set = 1/" \
  queue_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'nobody gets a position in a queue that cannot expire' acquire "s/^      call('ZREM', queue_key, own_entry)//" \
  script_rules_test ScriptRules.WaiterIsNotQueuedIfQueueCannotExpire
script 'a repeated first request is told its old arrival' acquire "s/tonumber(call('ZSCORE', queue_key, own_entry)) or now/now/" \
  queue_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a repeated first request keeps its position if the waiter has lost its subscription since' acquire "s/ = moves and call('ZSCORE'.*/ = nil/" \
  queue_test QueueOrder.RepeatedFirstRequestKeepsPositionWithoutSubscription
script 'a waiter that has waited for one interval writes a heartbeat' acquire 's/now - arrival >= lifetime \* 250 or //' \
  queue_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a waiter writes no heartbeat before it has waited for one interval' acquire 's/now - arrival >= lifetime \* 250 or now < arrival + 0/true/' \
  queue_test QueueDeadWaiters.NewWaiterWritesNoHeartbeat
script 'a waiter whose arrival is in the future writes a heartbeat' acquire 's/ or now < arrival + 0//' \
  queue_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'heartbeats expire' acquire "/type(written) == 'number'/d" \
  queue_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'a waiter is told its position' acquire "s/type(ahead) == 'number' and ahead or 0/0/" \
  queue_test QueueOrder.WaitersAreOrderedByFirstRequest
script 'a waiter is told that its subscription cannot be reached' acquire 's/numsub\[2\] > 0 and 1 or 0/1/' \
  queue_test QueueReserve.WaiterDetectsLostSubscriptionOnNextRequest
script 'a waiter is told if nobody knows whether its subscription can be reached' acquire 's/numsub.err and -1 or/numsub.err and 1 or/' \
  queue_test QueueReserve.UnverifiableSubscriptionIsReportedOnceAndWaitContinues
script 'a holder of another library has no name' acquire "s/^  if old_fence and string.sub(.*then/  if old_fence then/" \
  script_rules_test ScriptRules.AHolderOfAnotherLibraryHasNoName
script 'a late request takes no position' acquire 's/^  -- insert in_time$//' \
  queue_test QueueRequestFaults.RequestReadTooLateNeitherGrantsNorEnqueues
script 'a late request is granted nothing' acquire 's/^-- insert in_time$//' \
  queue_test QueueRequestFaults.RequestReadTooLateNeitherGrantsNorEnqueues
script 'a released token gets nothing' acquire "/^  if mark == '-'/d" \
  queue_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the holder gets its fence again' acquire '/^  if since then return/d' \
  queue_test QueueOrder.RequestRacingWithGrantReturnsSameFence
script 'a free lease goes to the first waiter' acquire 's/^  if waiters ~= 0 and .* then/  if false then/' \
  queue_test QueueOrder.ATryNeverOvertakesALiveWaiterButHandsItTheFreeLease
script 'the first waiter takes the free lease when it polls' acquire 's/local asker = token/local asker = false/' \
  queue_test QueueOrder.FirstWaiterTakesFreeLeaseAndOthersStayQueued
script 'a later waiter that finds the lease free takes a position in the queue' acquire '/if how then return busy(next_ttl/d' \
  queue_test QueueOrder.ALaterWaiterNeverOvertakesButHandsTheFreeLeaseToTheFirst
script 'nobody overtakes waiters that one call of the script did not look at' acquire 's/if not searched then/if false then/' \
  queue_test QueueDeadWaiters.TryAtSkipLimitIsBusyAndNextTryContinues
script 'a waiter behind more dead ones than one call skips takes a position in the queue' acquire "/if how then return busy(0, ''/d" \
  queue_test QueueDeadWaiters.WaiterAtSkipLimitRetriesImmediatelyAndAcquires
script 'a waiter that is granted the lease leaves the queue' acquire 's/local refused = leave()/local refused = false/' \
  queue_test QueueDeadWaiters.OldWaiterTakingFreeLeaseLeavesNoHeartbeat
script 'an error of SET is reported and not taken for a grant' acquire "/'SET', set.err, key/d" \
  script_rules_test ScriptRules.ALeaseIsGrantedOnlyOnceItsKeyIsWritten
script 'a repeated grant never shortens' acquire 's/^if not holder then$/if true then/' \
  script_rules_test ScriptRules.AGrantThatIsRepeatedNeverShortens

# --- Fences ---
script 'a fence is above the last one' insert/next_fence '/^if last and last >= fence/d' \
  script_rules_test ScriptRules.AFenceIsAboveTheLastOneTheFloorAndTheClock
script 'a fence is no lower than the clock' insert/next_fence 's/^local fence = clock/local fence = 0/' \
  script_rules_test ScriptRules.AFenceIsAboveTheLastOneTheFloorAndTheClock
script 'a fence is above the floor' insert/next_fence '/^if floor ~= /d' \
  script_rules_test ScriptRules.AFenceIsAboveTheLastOneTheFloorAndTheClock
script 'a fence ahead of the clock is remembered for longer' insert/remember_for 's/fence > clock and/false and/' \
  script_rules_test GrantRules.FenceAheadOfClockIsKeptLonger
script 'a last fence equal to the clock is exceeded' insert/next_fence 's/last >= fence/last > fence/' \
  script_rules_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a floor equal to the next fence is exceeded' insert/next_fence 's/floor + 1 > fence/floor + 0 > fence/' \
  script_rules_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a free key is taken with NX' acquire "s/token, 'NX', /token, /" \
  script_rules_test GrantRules.KeyTakenDuringTheScriptIsNotOverwritten
script 'a release shortens the life of meta' insert/expire_meta '/PEXPIRE/d' \
  deployment_test Servers/FenceRetention.RetentionCountsFromEndOfLease/1
script 'a release keeps a fence that is ahead of the clock' insert/expire_meta 's/ahead > ends_in and/false and/' \
  deployment_test Servers/FenceRetention.FenceOutlastsAClockThatWentBackDuringTheLease/1
script 'a release skips the clock only if meta has at most 12 hours left' release 's/ and meta_life <= 43200000//' \
  deployment_test Servers/FenceRetention.FenceAheadOfTheClockSurvivesASecondOwnersRelease/1
script 'a min_hold keeps a fence that is ahead of the clock out of that shortcut' insert/expire_meta '/delay = delay + 43200000/d' \
  deployment_test Servers/FenceRetention.FenceAheadOfTheClockSurvivesASecondOwnersRelease/1
script 'renewals keep meta alive' insert/lengthen 's/^if meta_key then/if false then/' \
  deployment_test Servers/FenceRetention.LeaseHeldForWeeksShowsItsHolder/1
script 'no fence above 2^53 - 2 is granted' insert/remember_fence '/NO_FENCE/d' \
  script_rules_test ScriptRules.AFenceThatCannotGrowIsNotGranted
script 'nothing is granted if its fence cannot be stored' insert/remember_fence '/stored.err/d' \
  script_rules_test ScriptRules.ALeaseIsGrantedOnlyOnceItsFenceIsStored

# --- Renewing ---
script 'a renewal never shortens' insert/lengthen 's/remaining < ttl + 0 and ttl or remaining/ttl/' \
  script_rules_test ScriptRules.ARenewalNeverShortens
script 'a renewal extends' insert/lengthen 's/remaining < ttl + 0 and/remaining < 0 and/' \
  script_rules_test ScriptRules.ARenewalNeverShortens
script 'a renewal that does not extend writes too' insert/lengthen \
  "s/call('PEXPIRE', key, remaining < ttl + 0 and ttl or remaining)/remaining < ttl + 0 and call('PEXPIRE', key, ttl)/" \
  script_rules_test ScriptRules.ARenewalAlwaysWrites
script 'an error of PEXPIRE is reported and not taken for a renewal' insert/lengthen "/'PEXPIRE', set.err, key/d" \
  script_rules_test ScriptRules.ARefusedRenewalIsNoRenewal
script 'only the holder renews' renew 's/if holder == ARGV\[1\] then/if holder then/' \
  script_rules_test ScriptRules.OnlyTheHolderRenews
script 'a refused renewal says whether the lease is gone or taken' renew 's/return holder and -1 or 0/return 0/' \
  script_rules_test ScriptRules.OnlyTheHolderRenews
script 'only the holder adopts' adopt '/if holder ~= token/d' \
  script_rules_test ScriptRules.OnlyTheHolderAdopts
script 'nobody adopts what was released' adopt "/if mark == '-'/d" \
  script_rules_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'an adopter gets the fence of the grant' adopt '/if since then/d' \
  script_rules_test ScriptRules.OnlyTheHolderAdopts
script 'an adopter gets a new fence if that of the grant is lost' adopt 's/^-- insert remember_fence$//' \
  script_rules_test ScriptRules.AdoptIssuesNewFenceIfOldWasLost
script 'the expiry is written again as it is' touch "s/call('PEXPIRE', key, left)/call('PEXPIRE', key, 1)/" \
  script_rules_test ScriptRules.TouchingChangesNothing
script 'the expiry is written again only for the holder' touch '/return -2/d' \
  script_rules_test ScriptRules.TouchingChangesNothing

# --- Releasing ---
script 'only the holder releases' release 's/^if holder == token then$/if holder then/' \
  queue_test QueueHandOver.ALeaseThatIsNotOursIsNotHandedOver
script 'a release without waiters frees the key' release "s/local deleted = call('DEL', key)/local deleted = 1/" \
  queue_test QueueHandOver.AReleaseWithNobodyWaitingFreesTheKey
script 'a release with waiters does not free the key' release 's/^    if not next_holder then/    if true then/' \
  queue_test QueueHandOver.AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel
script 'a waiter that leaves takes its entry out' release 's/^  -- insert leave_queue$//' \
  queue_test QueueLeave.LeaveRemovesOnlyTheQueueEntry
script 'a release reports that the next holder could not be notified' release 's/if notify_failed then reply = 2 end//' \
  script_rules_test ScriptRules.ReleaseReportsFailedNotification
script 'a refused release says whether the lease is gone or taken' release 's/^return holder and -1 or 0/return 0/' \
  script_rules_test ScriptRules.OnlyTheHolderReleases
script 'a lease that is released early stays for its min_hold' release 's/if left > 0 then/if false then/' \
  queue_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the token of a lease that stays for its min_hold is marked' release "/^          call('SET', meta_key/d" \
  queue_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the key of a lease that stays for its min_hold expires with the min_hold' release "s/call('PEXPIRE', key, left)/1/" \
  queue_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the min_hold counts from the grant' release 's/(since or now) + minimum/now + minimum/' \
  script_rules_test ScriptRules.AMinHoldCountsFromTheGrant
script 'the min_hold counts from now if the grant is forgotten' release 's/(since or now) + minimum/(since or 0) + minimum/' \
  queue_test MinHoldQueue.LeaseWithoutMetaKeyLastsAtMostFullMinHold
script 'a second release is told that it was released' release 's/reply, stands = 3, true/stands = true/' \
  script_rules_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'the first waiters are told that a min_hold ends the lease sooner' release "s/ and call('PUBLISH', .*, waiter) or 0/ and 0 or 0/" \
  queue_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'no more than three waiters are told that a min_hold ends the lease sooner' release 's/if notified > 2 then break end//' \
  queue_test MinHoldQueue.EarlyReleaseCostIsIndependentOfQueueLength
script 'only the holder frees' free 's/^if holder ~= ARGV\[1\]/if not holder/' \
  script_rules_test ScriptRules.OnlyTheHolderFrees
script 'a break does not delete a key that is no lease' break '/NO_TOKEN, #token/d' \
  script_rules_test ScriptRules.BreakLeavesNonLeaseKey
script 'a break hands the lease to the first waiter' break 's/if not next_holder then/if true then/' \
  queue_test QueueHandOver.ABrokenLeaseGoesToTheFirstWaiter
script 'a break reports that the next holder could not be notified' break 's/return notify_failed and 2 or 1/return 1/' \
  script_rules_test ScriptRules.BreakReportsFailedNotification

# --- Handing over ---
script 'a waiter that no longer polls is skipped' insert/hand_over 's/age >= 0 and age <= lifetime + 0/true/' \
  queue_test QueueDeadWaiters.StaleWaiterIsSkipped
script 'waiters whose arrival is in the future are skipped' insert/hand_over 's/age >= 0 and age <= lifetime/age <= lifetime/' \
  queue_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'a waiter with a heartbeat is alive' insert/hand_over '/if alive_until then/d' \
  queue_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a heartbeat counts until its time' insert/hand_over 's/alive = alive_until >= now \/ 1000/alive = true/' \
  queue_test QueueDeadWaiters.WaiterThatStoppedPollingIsSkipped
script 'the heartbeat of a waiter that is served is removed' insert/hand_over "/call('HDEL', seen_key, waiter)/d" \
  script_rules_test ScriptRules.ServedWaitersHeartbeatIsRemoved
script 'an entry of the releasing token is dropped' insert/hand_over 's/if waiter and waiter ~= token then/if waiter then/' \
  queue_test QueueLeave.EntryOfReleasingHolderIsDroppedNotGranted
script 'an unreachable waiter is skipped' insert/hand_over 's/if alive and subscribers ~= 0/if alive/' \
  queue_test QueueDeadWaiters.UnreachableWaiterIsSkipped
script 'a lease is reserved for a waiter without a subscription for half its lifetime' insert/hand_over 's/subscribers and granted_ttl or until_it_asks/granted_ttl/' \
  queue_test QueueReserve.UnsubscribedWaiterGetsReservationForHalfItsLifetime
script 'whoever finds the lease reserved for a waiter is told for how long' insert/hand_over 's/next_ttl, notify_failed = until_it_asks, true/notify_failed = true/' \
  script_rules_test ScriptRules.UnannouncedTurnReportsItsReservationTime
script 'no fence above 2^53 - 2 is handed over' insert/hand_over 's/local set = fence <= 2^53 - 2 and/local set =/' \
  queue_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'the fence is stored before the key' insert/hand_over "s/if set and not set.err then set = call('SET', key, waiter, .*) end//" \
  queue_test QueueHandOver.AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel
script 'a waiter that cannot be served keeps its position' insert/hand_over "/if not set or set.err then/,/break/s/-- insert requeue//" \
  queue_test QueueReserve.UserDeniedWritesFreesLeaseAndKeepsWaiterOrder
script 'the queue of a waiter that cannot be served expires' insert/requeue "s/call('PEXPIRE', queue_key, queue_life)//" \
  queue_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'a waiter keeps its position if the server refuses to tell the time' insert/hand_over "/if time.err then/,/break/s/-- insert requeue//" \
  queue_test QueueReserve.UserDeniedTimeFreesLeaseAndKeepsWaiters
script 'a waiter is told its grant' insert/hand_over "s/type(call('PUBLISH', .* key)) ~= 'number'/false/" \
  queue_test QueueHandOver.OnlyGrantedWaiterIsNotifiedWithFenceAndTime
script 'a lease is reserved for a waiter that could not be notified for half its lifetime' insert/hand_over "/call('PEXPIRE', key, next_ttl)/d" \
  queue_test QueueReserve.UserDeniedPublishReservesInOrder
script 'if the server does not count subscribers, the waiter is told to poll' insert/hand_over "s/^        call('PUBLISH', channel, waiter)//" \
  queue_test QueueReserve.UserDeniedSubscriberCountSendsReservationHint
script 'a waiter leaves the queue whether or not its entry names a subscription' insert/leave_queue "s/, (string.gsub(.*$/)/" \
  queue_test QueueLeave.LeaveRemovesEntryInEitherForm
script 'an error of ZREM is reported when a waiter leaves the queue' insert/leave_queue "s/type(removed) == 'table' and/false and/" \
  queue_test QueueLeave.RejectedLeaveIsNotTreatedAsDone
script 'a waiter that leaves the queue removes its heartbeat' insert/leave_queue "/call('HDEL', seen_key, token)/d" \
  queue_test QueueDeadWaiters.OldWaiterTakingFreeLeaseLeavesNoHeartbeat

# --- Fenced values ---
script 'an older fence is refused' fenced_set '/STALE, newest/d' \
  script_rules_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence
script 'what is no fenced value is left alone' fenced_set '/if exists == 1/d' \
  script_rules_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence
script 'a value whose fence is no number is left alone' fenced_set "s/not string.match(newest, '^%d+\$')/false/" \
  script_rules_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence

# --- Quorums ---
script 'quorum: a late request is granted nothing' quorum_acquire 's/^-- insert in_time$//' \
  script_rules_test QuorumScripts.LateAcquireIsNotGranted
script 'quorum: a released token is granted nothing' quorum_acquire "/^if mark == '-'/d" \
  script_rules_test QuorumScripts.ReleasedTokenIsNotGranted
script 'quorum: the holder gets its fence again' quorum_acquire '/^  if since then return/d' \
  script_rules_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: a fence is made of the common time' quorum_acquire '/^now = proposed$/d' \
  script_rules_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: a time that is far ahead makes no fence' quorum_acquire 's/ or proposed > now + tolerance//' \
  script_rules_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: only the holder is raised' quorum_raise '/^if holder ~= token/d' \
  script_rules_test QuorumScripts.FenceIsRaisedOnlyForHolderAndNeverLowered
script 'quorum: no fence is lowered' quorum_raise '/>= wanted + 0/d' \
  script_rules_test QuorumScripts.FenceIsRaisedOnlyForHolderAndNeverLowered
script 'quorum: a raised fence is kept for longer' quorum_raise 's/ + (wanted - old_fence) . 1048.576//' \
  script_rules_test GrantRules.RaisedFenceIsKeptLonger
script 'quorum: a release notifies the waiters' insert/free_key "s/call('PUBLISH', channel, waiting\[2\])/waiting = nil/" \
  script_rules_test QuorumScripts.NotificationCarriesWaiterCount
script 'quorum: only the holder releases' quorum_release '/^if holder and holder ~= token/d' \
  script_rules_test QuorumScripts.OnlyHolderReleases
script 'quorum: a lost lease is restored' quorum_renew "s/^local set = call('SET', key, token, 'NX', 'PX', ttl)/local set = {}/" \
  script_rules_test QuorumScripts.RenewalRestoresLostLeaseWithItsFence
script 'quorum: a lease is not restored without a fence' quorum_renew "/^if its_fence == '0'/d" \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored after a release or break' quorum_renew "/^if mark == '-'/d" \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored after a newer grant' quorum_renew '/return {0, now_text, old_fence}/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored too late' quorum_renew '/return {0, now_text} end/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a break spends the token' quorum_break 's/^-- insert spend_token$//' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease

# --- The loop ---
mutant 'a reply that has arrived wins over a timeout' wire/connection.cpp 's/max_reads_per_turn = 32/max_reads_per_turn = 1/' \
  protocol_test ConnectionTest.PausedProcessReadsAWholeWindowOfRepliesBeforeTimingOut
mutant 'an earlier timer interrupts the poll' io/loop_driver.cpp 's/ || timers_.next() < poll_until_//' \
  io_test LoopThreads.EarlierTimerInterruptsAnotherThreadsPoll
mutant 'background tasks get a driver when the last caller leaves' io/loop_driver.cpp '/if (has_work()) find_driver();/d' \
  io_test LoopThreads.BackgroundTaskGoesOnAfterTheLastCallerLeft
mutant 'a blocked caller does not keep the loop from others' io/loop_driver.cpp '/) take_over();/d' \
  io_test LoopThreads.BlockedDriverDelaysNoOtherCaller
mutant 'a signal ends only one wait' io/signal.cpp 's/return std::exchange(set_, false);/return set_;/' \
  io_test SignalTest.PostBeforeWaitEndsExactlyOneWait

# --- Connections ---
mutant 'nothing is sent after an abandoned partial command' wire/connection.cpp '/if (entry.end > bytes_sent_ &&/d' \
  protocol_test ConnectionTest.NothingIsSentAfterPartialCommand
mutant 'a partial command is completed if others share its connection' wire/connection.cpp 's/ && in_flight_.size() == 1//' \
  protocol_test ConnectionTest.HalfWrittenRequestIsCompletedIfOthersFollow
mutant 'a late reply is not matched to a later request' wire/connection.cpp \
  's/^  entry.request = nullptr;/  in_flight_.pop_front(), ++completed_;/' \
  protocol_test ConnectionTest.LateReplyIsNeverMatchedToLaterRequest
mutant 'a late reply completes its abandoned request' wire/connection.cpp \
  's/if (--entry.replies > 0)/if (request == nullptr || --entry.replies > 0)/' \
  protocol_test ConnectionTest.ConnectionSettlesWhenPendingRepliesArrive
mutant 'an unsolicited reply closes the connection' wire/connection.cpp 's/if (is_idle() && !subscriber_)/if (false)/' \
  protocol_test ConnectionTest.UnsolicitedReplyMatchesNoRequest
mutant 'trickling bytes do not extend a timeout' io/loop.cpp \
  's/while (timers_.next() <= /while (descriptors_[0].revents == 0 \&\& timers_.next() <= /' \
  protocol_test ConnectionTest.TricklingBytesDoNotExtendTimeout
mutant 'a sample of the server clock counts from before its request' wire/server_clock.hpp 's/{sent, micros/{received, micros/' \
  protocol_test ServerClock.ServerTimeEstimateIsNeverTooEarly
mutant 'a sent request is in doubt when its connection breaks' wire/connection.cpp \
  's/entry.end <= bytes_sent_ ?/entry.end < bytes_sent_ ?/' \
  protocol_test ConnectionTest.AReplyCutAnywhereIsInDoubt
mutant 'a request with an unsent byte was not executed' wire/connection.cpp 's/entry.end <= bytes_sent_ ?/true ?/' \
  protocol_test ConnectionTest.AnyUnsentByteProvesNonExecution
mutant 'a caller that gives up does not close a shared connection' wire/connection.cpp \
  's/if (entry.end > bytes_sent_ &&.*) return/return/' \
  faults_test SharedConnection.CallersGetOwnRepliesAfterOthersGaveUp
mutant 'an abandoned request keeps its connection open' wire/connection.cpp 's/entry.end > bytes_sent_ && //' \
  faults_test InDoubtAcquireRules.AbandonedInDoubtAcquireLeavesConnectionOpen
mutant 'unsent output is bounded' wire/connection.cpp 's/ || output_.size() - output_sent_ >= max_output//' \
  protocol_test LinkTest.UnsentOutputFillsTheWindow
mutant 'a pushed message is not a reply' wire/connection.cpp '/if (subscriber_ && is_message(reply))/d' \
  protocol_test LinkTest.PushedMessageIsNotTakenForAReply

# --- Links ---
mutant 'a stalled connection is replaced' wire/connection.cpp 's/return now >= overdue_at_/return false/' \
  protocol_test LinkTest.StalledConnectionIsReplacedAndDrains
mutant 'a connection that gets replies is not stalled' wire/connection.cpp '/progress_at_ = read_at_;/d' \
  protocol_test LinkTest.SlowConnectionIsKeptWhileRepliesCome
mutant 'a replaced connection stays open until its replies have come' wire/link.cpp 's/return each->is_idle();/return true;/' \
  protocol_test LinkTest.StalledConnectionIsReplacedAndDrains
mutant 'the number of draining connections is bounded' wire/link.cpp 's/draining_.size() > room/false/' \
  protocol_test LinkTest.DrainingConnectionsAreBounded
mutant 'a draining connection that a caller waits for is not dropped' wire/link.cpp 's/unused != draining_.end() ? unused : //' \
  protocol_test LinkTest.AwaitedConnectionOutlastsManyReplacements
mutant 'requests fail when their connection is dropped' wire/connection.cpp '/::~Connection/,/^}/s/if (!is_idle())/if (false)/' \
  protocol_test LinkTest.DroppedConnectionLeavesItsRequestsInDoubt
mutant 'the backlog gets a new connection when one breaks' wire/link.cpp '/start_attempt(latest_deadline())/d' \
  protocol_test LinkTest.BacklogMovesToANewConnectionWhenOneBreaks
mutant 'a reply makes room for the backlog' wire/connection.cpp '/handler_->on_progress();/d' \
  protocol_test LinkTest.BacklogIsServedInOrderWithReleasesFirst
mutant 'releases leave the backlog before acquires' wire/link.cpp \
  's/backlogs_\[static_cast<std::size_t>(priority)\]/backlogs_[0]/' \
  protocol_test LinkTest.BacklogIsServedInOrderWithReleasesFirst
mutant 'the backlog is bounded' wire/link.cpp 's/backlog.size == max_backlog/false/' \
  protocol_test LinkTest.FullBacklogRefusesAcquiresButNotReleases
mutant 'a request that expired in the backlog is not sent' wire/link.cpp 's/loop().cached_now() < request.deadline_/true/' \
  protocol_test LinkTest.RequestThatExpiredInTheBacklogIsNotSentWhenRoomComes
mutant 'background connection attempts back off' wire/link.cpp 's/options_.backs_off && attempt_began_ < next_attempt_/false/' \
  protocol_test LinkTest.BackgroundRequestsBackOffFromARefusingServer
mutant 'the backoff between connection attempts grows' wire/link.cpp \
  's/next_attempt_ = now + backoff_.next();/& backoff_.reset();/' \
  protocol_test LinkTest.BackgroundRequestsBackOffFromARefusingServer

# --- Retries ---
mutant 'an acquire that arrived too late is resent' store/redis/redis_backend.cpp '/if (reply.too_late &&/d' \
  faults_test NodeAcquireRules.LateAcquireIsResentOnce
mutant 'the cutoff of a request allows for the error of the server clock' wire/server_clock.hpp 's/sample_->round_trip + //' \
  faults_test NodeAcquireRules.AcquireCutoffIncludesServerClockUncertainty
mutant 'a request tries at most three connections' store/redis/execute.cpp 's/++connections_tried_ < /connections_tried_++ < /' \
  faults_test Retry.RenewalTriesThreeConnectionsAtMost
mutant 'a request in doubt is resent only if it is idempotent' store/redis/execute.cpp \
  '/if (in_doubt && !command_.idempotent)/d' \
  faults_test Retry.AcquireAndBreakInDoubtAreNotResent
mutant 'a refused retry leaves the first attempt in doubt' store/redis/execute.cpp '/in_doubt_ = in_doubt_ || in_doubt;/d' \
  faults_test Retry.RefusedResendLeavesFirstAttemptInDoubt
mutant 'a request is resent after NOSCRIPT' store/redis/execute.cpp 's/!std::exchange(by_text_, true)/false/' \
  faults_test Retry.ScriptTextIsResentIfItsConnectionBreaks
mutant 'the text of a script is resent if its connection breaks' store/redis/execute.cpp '/out.by_text = by_text_;/d' \
  faults_test Retry.ScriptTextIsResentIfItsConnectionBreaks

# --- Requests in doubt ---
mutant 'a retry keeps the latest cutoff of its requests' store/redis/redis_backend.cpp \
  's/std::max(doubt.refused_after, response.refused_after)/response.refused_after/' \
  faults_test InDoubtAcquireRules.RetriedInDoubtAcquireKeepsLatestCutoff
mutant 'a dropped acquire in doubt is withdrawn' store/redis/redis_backend.cpp '/(void)connection->post(/d' \
  faults_test InDoubtAcquireRules.DroppedInDoubtAcquireIsWithdrawnBehindItsRequest
mutant '"not held" is final only after the cutoff' store/backend.cpp 's/if (sent >= doubt.refused_after ||/if (true ||/' \
  faults_test InDoubtAcquireRules.AcquireStaysInDoubtUntilServerWouldRefuseIt
mutant 'a withdrawal fails at once if the cutoff is past its deadline' store/backend.cpp \
  's/doubt.refused_after >= limits.deadline || //' \
  faults_test InDoubtAcquireRules.WithdrawalReturnsUnknownEarlyIfCutoffIsPastDeadline
mutant 'a withdrawal of several requests is repeated until their cutoff' store/backend.cpp 's/ && !doubt.several//' \
  faults_test InDoubtAcquireRules.WithdrawalOfLaterGrantLeavesLostRequestInDoubt

# --- Waiting ---
mutant 'a request does not follow another onto a closed connection' wire/link.cpp '/earlier->catch_up();/d' \
  faults_test NodeWaiterRules.WaiterUsesNewConnectionAfterClose
mutant 'a waiter keeps the latest cutoff of its lost requests' store/redis/redis_backend.cpp \
  's/doubt.unordered_until = doubt.refused_after;/{}/' \
  faults_test NodeWaiterRules.ReplySettlesOnlyRequestsOfItsOwnConnection
mutant 'a waiter leaves the queue behind its pending request' store/redis/redis_backend.cpp \
  '/command.behind = request.doubt->connection;/d' \
  faults_test NodeWaiterRules.WaiterSendsLeaveBehindPendingRequest
mutant 'a waiter leaves a connection after two timeouts' store/redis/redis_queue.cpp '/waiter.followed = doubt.connection;/d' \
  faults_test NodeWaiterRules.WaiterFollowsPendingRequestOncePerConnection
mutant 'a grant for another key is only a hint' store/redis/queue_entry.hpp 's/return message == key ? grant : GrantMessage{};/return grant;/' \
  faults_test NodeWaiterRules.WaiterTreatsGrantForOtherKeyAsHint
mutant 'a message for the former user of a channel is skipped' store/redis/redis_queue.cpp \
  's/ || !GrantMessage::is_for(.*token)//' \
  faults_test NodeWaiterRules.WaiterIgnoresMessageForAnotherWaiter
mutant 'the channel of a waiter that is still queued is not reused' store/redis/redis_queue.cpp 's/ && !waiter_.in_queue//' \
  faults_test NodeWaiterRules.SubscriptionOfDestroyedQueuedWaiterIsNotReused
mutant 'an unused subscription is closed' store/redis/subscriber.cpp '/expiry_.spawn(expire_idle())/d' \
  queue_test QueueLeave.UnusedSubscriptionIsClosed
mutant 'a waiter that ends while queued is unsubscribed' store/redis/subscriber.cpp '/unsubscribe(subscription.name_, false)/d' \
  queue_client_test QueueChannels.UncleanExitKeepsOtherWaitersSubscribed

# --- The Renewer ---
mutant 'the renewals of an ended lease are cancelled' service/renewer.cpp '/entry.renewals.cancel();/d' \
  renewer_test_real RenewerRules.ReleaseCancelsQueuedRenewal
mutant 'a reply is judged by the time when it is read' service/renewer_requests.cpp \
  '/>= near_the_end/s/clock_.now()/renewal.counted_from/' \
  renewer_test_real RenewerRules.ReplyNearDeadlineIsJudgedWhenRead
mutant 'a queued renewal is not sent once its lease is lost' service/renewer_step.cpp '/entry.renewals.cancel();/d' \
  renewer_test_real RenewerRules.NothingIsRenewedPastItsDeadlineWhileLossesAreSignalled

# --- The lease ---
mutant 'a renewal that is answered after the deadline does not count' lease/lease_state.cpp \
  's/on_renewed(number, renewal.counted_from, answered)/on_renewed(number, renewal.counted_from, begun)/' \
  lease_test LateLeaseReply.LateRenewalReplyDoesNotReviveExpiredLease
mutant 'a renewal that is answered after its own deadline does not count' lease/lease_state.cpp 's/if (answered >= deadline) {/if (false) {/' \
  lease_test LateLeaseReply.AdoptionReplyAfterDeadlineYieldsNoLease
mutant 'a release that is answered after the deadline is a loss by time' lease/lease_state.cpp \
  's/cause = was_held && now() >= deadline ? LossCause::deadline : released.cause/cause = released.cause/' \
  lease_test LateLeaseReply.LateReleaseReplyReportsPassedDeadline
mutant 'a request that may be executed after the release is withdrawn' lease/lease_state.cpp \
  's/const bool late_comers = .*/const bool late_comers = false;/' \
  lease_test LateRequest.RequestExecutedAfterReleaseIsWithdrawn

# --- Fork ---
mutant 'a forked child knows that it was forked' os/fork.cpp 's/^  forks.fetch_add(1);//' \
  process_test Fork.GenerationGrowsInEveryChildAndNeverInTheParent
mutant 'a child closes the sockets of its parent' os/fork.cpp 's/closed_by_fork)) ::close(fd);/closed_by_fork)) continue;/' \
  process_test Fork.ChildFindsTheSocketClosedAndTheParentsConnectionLivesOn
mutant 'the slot of a socket that a fork closed is not given to another socket' os/fork.cpp 's/constexpr int closed_by_fork = -1;/constexpr int closed_by_fork = -2;/' \
  process_test Fork.ASlotWhoseOwnerLivesOnInTheChildIsNotGivenToAnother
mutant 'a socket is shut down before it is closed' os/fork.cpp 's/fd >= 0) ::shutdown(fd, SHUT_RDWR);/fd >= 0) (void)fd;/' \
  process_test OwnedFd.SocketIsShutDownDespiteDuplicateDescriptor
mutant 'a child does not renew the lease of its parent' lease/lease_state.cpp \
  '/State::renew() noexcept/,/^}/s/context.in_forked_child() || //' \
  process_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent
mutant 'a child does not release the lease of its parent' lease/lease_state.cpp \
  '/State::release(bool/,/^}/s/context.in_forked_child() || //' \
  process_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent

# --- A server that hangs, or is a replica now ---
mutant 'the destructors of many leases wait once for a server that hangs' lease/lease_state.cpp 's/, at_the_end};/, false \&\& at_the_end};/' \
  renewer_test RenewerLifecycle.GuardDestructorsShareOneTimeoutOnHungServer
mutant 'a demoted server is left, also without sentinels' wire/connection.cpp '/::on_demoted/,/^}/s/retired_ = true;//' \
  faults_test ServerByHostname.ClientLeavesServerDemotedToReplica

# --- Replica acknowledgements ---
mutant 'a renewal counts once enough replicas have it' store/redis/redis_backend.cpp \
  's/if (config_.acks && renewal/if (false \&\& renewal/' \
  replica_acks_test Acks.ARenewalThatNoReplicaHasDoesNotMoveTheDeadline
mutant 'a redirection after the grant is a transient error' store/redis/ack_group.cpp 's/if (word == "MOVED".*/if (false)/' \
  faults_test ReplicaAckRules.AckedRenewalIsNotReadyIfNodeIsReplaced
mutant 'a released token is not used again' store/redis/redis_backend.cpp '/if (is_transient(error->code) /d' \
  faults_test ReplicaAckRules.AcquireIsNotRetriedWithReleasedToken
mutant 'an acknowledgement counts only from a server that has the lease' store/redis/ack_group.cpp \
  's/if (!has_its_ttl(.*/if (false) {/' \
  faults_test ReplicaAckRules.AckedRenewalFailsWithoutFullTtl

# --- Quorum ---
mutant 'a late refusal withdraws nothing after a later renewal' store/quorum/quorum_renew.cpp 's/ && !superseded//' \
  quorum_test QuorumBatchLateRefusal.LateRefusalWithdrawsNothingAfterLaterRenewal
mutant 'a late refusal withdraws the lease from the minority' store/quorum/quorum_renew.cpp \
  's/ && grants_.may_be_renewed_after(.*)//' \
  quorum_test QuorumBatchLateRefusal.LateRefusalWithdrawsLeaseFromMinority
mutant 'a server that does not sync while it saves may lose leases' store/quorum/quorum_dialer.cpp \
  's/ && reply.field("no-appendfsync-on-rewrite") != "yes"//' \
  quorum_test QuorumQuarantine.AServerThatDoesNotSyncWhileItSavesMayForget
mutant 'a server may have forgotten leases if its previous run did not write all to disk' store/quorum/quorum_nodes.cpp 's/(who.forgets || own.forgets)/who.forgets/' \
  quorum_test QuorumQuarantine.ARestartThatSwitchesSyncingOnMayHaveForgotten
mutant 'a lease is restored where others have requested it' store/quorum/quorum_renew.cpp '/connection->post(encode_repair/d' \
  quorum_test QuorumGuard.LeaseIsRestoredDespiteWaiter
mutant 'a lease restored at a quarantined server counts at once' store/quorum/quorum_renew.cpp \
  's/return quarantined ? Ballot::Vote::yes : /return /' \
  quorum_test QuorumBareMajorityLease.LeaseIsRenewedAfterEmptyRestart
mutant 'a stale lease at a quarantined server does not end a renewed one' store/quorum/quorum_renew.cpp \
  's/ || !quarantined) return/ || true) return/' \
  quorum_test QuorumBareMajorityLease.LeaseIsRenewedAfterRestartWithStaleData
mutant 'a quarantined server does not refuse a release' store/quorum/quorum_release.cpp \
  's/const bool minority = .*/const bool minority = false;/' \
  quorum_test QuorumBareMajorityLease.LeaseIsReleasedAfterEmptyRestart
mutant 'a quorum reads the fence of a lease that another Client acquired' store/quorum/quorum_renew.cpp \
  '/co_return co_await adopt(/d' \
  quorum_test_real QuorumGuardOfAnotherClient.GuardOfAnotherClientRestoresLease
mutant 'the first renewal of a quorum reaches all servers' store/quorum/quorum_renew.cpp \
  's/requests.send_all(encode);/requests.send_all(encode, only(0) | only(1));/' \
  quorum_test QuorumBareMajorityGuard.FirstRenewalRestoresLeaseHeldAtBareMajority
mutant 'a server restarted after the last reply of its previous run' store/quorum/fan_out.cpp '/nodes.on_alive(/d' \
  quorum_test QuorumWrongUptime.RecentReplyOverridesWrongUptimeAfterRestart
mutant 'URLs without a vote are checked again' store/quorum/fan_out.cpp '/nodes.recheck_twins(now);/d' \
  quorum_test_real QuorumVotes.TwoUrlsOfOneServerHaveTheirVotesOnceOneOfThemIsCorrected
mutant 'a connection to the former server of a URL has no vote' store/quorum/quorum_nodes.cpp '/before the votes change/d' \
  quorum_test_real QuorumVotes.AConnectionToTheFormerServerOfAUrlHasNoVote
mutant 'an unreachable URL does not keep another from voting' store/quorum/quorum_nodes.cpp '/leads_to(nodes_\[node\], {});/d' \
  quorum_test QuorumUrlVotes.UnreachableUrlDisqualifiesNoOther
mutant 'a quarantined server grants nothing' store/quorum/quorum_acquire.cpp '/out.refusal = servers_.nodes.quarantined(/d' \
  quorum_test QuorumQuarantine.RestartedServerGrantsNothingAndReportsQuarantine

# --- Sentinels ---
mutant 'the sentinel with the highest epoch is trusted' wire/primary_tracker.cpp 's/ranges::max_element/ranges::min_element/' \
  sentinel_test SentinelFaults.HigherEpochWinsRegardlessOfReplyOrder
mutant 'the first sentinel that replies is not trusted at once' wire/sentinels.cpp 's/now >= settle_at_/true/' \
  sentinel_test SentinelFaults.NewProcessWaitsForOtherSentinelsAfterFirstReply
mutant 'a replica is not taken for the primary' wire/sentinel_query.cpp 's/role.items\[0\].text != "master"/false/' \
  sentinel_test SentinelFaults.AReplicaIsNotTakenForThePrimaryThoughSentinelsNameIt
mutant 'calls to a primary that was replaced are abandoned' wire/sentinels.cpp '/^    if (primary_) primary_->given_up.request_stop();$/d' \
  topology_test Topology/Failover.HungPrimaryIsAbandonedAndNeverUsedAgain/sentinel

# --- Clusters ---
mutant 'a request that follows ASK is sent with ASKING' store/redis/execute.cpp \
  's/out.asking = execution.asking/execution.asking/' \
  cluster_move_test ClusterSlotMigration.LeaseIsHeldAndReleasedDuringSlotMigration
mutant 'a waiter follows its slot' store/redis/execute.cpp 's/router_.on_redirection(node, .redirection)/\&node/' \
  cluster_move_test ClusterSlotMigration.WaitersFollowSlotAndKeepOrder
mutant 'a withdrawal follows its slot' store/redis/redis_backend.cpp \
  's/command.behind = request.doubt->connection/command.node = router_->nodes().front()/' \
  cluster_move_test ClusterSlotMigration.ClaimIsWithdrawnAtNewSlotOwner

# --- Former bugs, which random seeds of the simulation must find ---
mutant 'a cluster node is not trusted for its address' store/cluster/cluster_router.cpp '/error = co_await verify(/d' \
  simulate cluster
mutant 'one host name may stand for all sentinels' wire/sentinel_query.cpp \
  's/if (std::ranges::count(sentinels, .* == 0)/if (sentinels.empty())/' simulate sentinel
script "a quorum's fence does not come from the client's guess of the time" quorum_acquire 's/ or proposed > now + tolerance//' \
  simulate quorum
mutant 'hand-overs are fast again after an outage' plan/wait_plan.cpp 's/asked_ = outage_ = true/asked_ = true/' simulate single
mutant 'a durable server is not quarantined for loading' store/quorum/quorum_dialer.cpp 's/if (who.loading)/if (false)/' \
  simulate quorum
# The connection keeps each acquire with its script's text, and sends that after NOSCRIPT even if its caller has given up.
resend='s/^constexpr std::size_t max_in_flight.*/& std::string texts[4096][16];/'
resend+='; s/^ *request.encode_(encoder);/& auto\& text = texts[state_.id % 4096][(completed_ + in_flight_.size()) % 16] = "";'
resend+=' auto cold = state_; cold.missing_scripts = ~0U; Encoder again{text, cold}; if (encoder.scripts == 1) request.encode_(again);/'
resend+='; s/^ *if (request == nullptr) return;/auto\& text = texts[state_.id % 4096][(completed_ - 1) % 16];'
resend+=' auto again = [\&](Encoder\& out) { out.output += text, out.replies = !text.empty(); };'
resend+=' if (!request \&\& reply.first_word() == "NOSCRIPT") (void)post(again, Deadline::max()); &/'
mutant 'no resend after NOSCRIPT lands behind its own withdrawal' wire/connection.cpp "$resend" simulate single 3
