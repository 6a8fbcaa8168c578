# The table of `scripts/mutants --io`: rule, source, change, program and test. Sourced.
# A rule is written as it is when the line is there. The change takes it away.

script() { mutant "$1" "lua/$2.lua" "${@:3}"; }

# --- Acquiring ---
script 'an error of GET is reported and not taken for a free key' lib/read_key "s/then must('GET', key) end/then return false end/" \
  script_rules_test ScriptRules.ARefusedGetIsNoFreeKey
script 'a lease is busy for another token' acquire 's/(totals or not value) and open/open/' \
  queue_test QueueOrder.WaitersAreOrderedByFirstRequest
script 'the last request leaves the queue' acquire '/then leave_queue/d' \
  queue_test QueueLeave.LastRequestLeavesQueue
script 'the queue entry of a waiter without a subscription names none' lib/join_queue '/then entry, other_form =/d' \
  script_rules_test ScriptRules.ReservingWaiterIsQueuedWithoutChannel
script 'a waiter that polls again keeps its position' lib/join_queue "s/'ZADD', queue_key, 'NX', /'ZADD', queue_key, /" \
  queue_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a waiter whose queue entry was lost gets its old position back' lib/join_queue 's/local score = arrival/local score = now/' \
  queue_test QueueOrder.WaiterRegainsPositionAfterQueueDeletion
script 'a waiter is told if the server refuses it a position in the queue' lib/join_queue "s/must('ZADD'/call('ZADD'/" \
  queue_test QueueReserve.UserDeniedEnqueuePollsAndIsNotifiedOnce
script 'a token has one position' lib/join_queue '/if moves then/d' \
  queue_test QueueLeave.UnreachableWaiterHasOneEntryAndRemovesItOnLeave
script 'the queue expires' lib/join_queue "s/pcall(must, 'PEXPIRE'.*/true/" \
  queue_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'nobody gets a position in a queue that cannot expire' lib/join_queue "/call('ZREM'/d" \
  script_rules_test ScriptRules.WaiterIsNotQueuedIfQueueCannotExpire
script 'a repeated first request is told its old arrival' lib/join_queue "s/tonumber(call('ZSCORE'.*or now/now/" \
  queue_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a repeated first request keeps its position if the waiter has lost its subscription since' lib/join_queue "s/ = moves and call('ZSCORE'.*/ = nil/" \
  queue_test QueueOrder.RepeatedFirstRequestKeepsPositionWithoutSubscription
script 'a waiter that has waited for one interval writes a heartbeat' lib/join_queue 's/now - arrival >= lifetime \* 250 or //' \
  queue_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a waiter writes no heartbeat before it has waited for one interval' lib/join_queue 's/now - arrival >= lifetime \* 250 or now < arrival + 0/true/' \
  queue_test QueueDeadWaiters.NewWaiterWritesNoHeartbeat
script 'a waiter whose arrival is in the future writes a heartbeat' lib/join_queue 's/ or now < arrival + 0//' \
  queue_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'heartbeats expire' lib/join_queue "/type(written) == 'number'/d" \
  queue_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'a waiter is told its position' lib/join_queue "s/type(ahead) == 'number' and ahead or 0/0/" \
  queue_test QueueOrder.WaitersAreOrderedByFirstRequest
script 'a waiter is told that its subscription cannot be reached' lib/join_queue 's/subscribers > 0 and 1 or 0/1/' \
  queue_test QueueReserve.WaiterDetectsLostSubscriptionOnNextRequest
script 'a waiter is told if nobody knows whether its subscription can be reached' lib/join_queue 's/subscribers and -1 or/subscribers and 1 or/' \
  queue_test QueueReserve.UnverifiableSubscriptionIsReportedOnceAndWaitContinues
script 'a holder of another library has no name' lib/parse_meta '/if string.sub(meta/d' \
  script_rules_test ScriptRules.AHolderOfAnotherLibraryHasNoName
script 'a late request is granted nothing' acquire '/^if not_after/d' \
  queue_test QueueRequestFaults.RequestReadTooLateNeitherGrantsNorEnqueues
script 'a released token gets nothing' lib/repeat_grant '/if last.spent/d' \
  queue_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the holder gets its fence again' lib/repeat_grant '/if last.since/d' \
  queue_test QueueOrder.RequestRacingWithGrantReturnsSameFence
script 'a free lease goes to the first waiter' acquire "s/'EXISTS', key, queue_key/'EXISTS', key/" \
  queue_test QueueOrder.ATryNeverOvertakesALiveWaiterButHandsItTheFreeLease
script 'the first waiter takes the free lease when it polls' lib/request_turn 's/request.token, true/request.token, nil/' \
  queue_test QueueOrder.FirstWaiterTakesFreeLeaseAndOthersStayQueued
script 'a later waiter that finds the lease free takes a position in the queue' acquire "s/^if not waiter.how or waiter.how == 'l'/if not waiter.how or lease/" \
  queue_test QueueOrder.ALaterWaiterNeverOvertakesButHandsTheFreeLeaseToTheFirst
script 'nobody overtakes waiters that one call of the script did not look at' lib/admit '0,/^  return false$/ s/^  return false$/  return true/' \
  queue_test QueueDeadWaiters.TryAtSkipLimitIsBusyAndNextTryContinues
script 'a waiter behind more dead ones than one call skips asks again at once' lib/explain_busy 's/blocked and 1000 or 0/1000/' \
  queue_test QueueDeadWaiters.WaiterAtSkipLimitRetriesImmediatelyAndAcquires
script 'a waiter that is granted the lease leaves the queue' lib/request_turn 's/ or waiter.how and has_waiters and enters//' \
  queue_test QueueDeadWaiters.OldWaiterTakingFreeLeaseLeavesNoHeartbeat
script 'an error of SET is reported and not taken for a grant' acquire 's/taken and taken.ok and/taken and/' \
  script_rules_test GrantRules.NothingIsGrantedUnlessMetaAndKeyAreWritten
script 'the shortcut grants nothing to a late request' acquire "s/ and (not_after == '0' or now <= not_after + 0)//" \
  queue_test QueueRequestFaults.RequestReadTooLateNeitherGrantsNorEnqueues
script 'the shortcut is not for a floor' acquire "s/ and floor == '0'//" \
  script_rules_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'the shortcut is only for a fence above the last one' acquire "s/ and last < 'v1 ' .. fence//" \
  script_rules_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'the shortcut grants nothing if its fence cannot be stored' acquire "s/'PX', life).ok then/'PX', life) then/" \
  script_rules_test GrantRules.NothingIsGrantedUnlessMetaAndKeyAreWritten
script 'a repeated grant never shortens' lib/repeat_grant "s/extend_key(ttl, retention)/call('PEXPIRE',key,ttl)/" \
  script_rules_test ScriptRules.AGrantThatIsRepeatedNeverShortens

# --- Fences ---
script 'a fence is above the last one' lib/next_fence '/if last >= fence/d' \
  script_rules_test ScriptRules.AFenceIsAboveTheLastOneTheFloorAndTheClock
script 'a fence is no lower than the clock' lib/next_fence 's/local fence = clock/local fence = 0/' \
  script_rules_test ScriptRules.AFenceIsAboveTheLastOneTheFloorAndTheClock
script 'a fence is above the floor' lib/next_fence '/if floor ~= /d' \
  script_rules_test ScriptRules.AFenceIsAboveTheLastOneTheFloorAndTheClock
script 'a fence ahead of the clock is remembered for longer' lib/write_meta 's/lead > 0 or //' \
  script_rules_test GrantRules.FenceAheadOfClockIsKeptLonger
script 'a last fence equal to the clock is exceeded' lib/next_fence 's/last >= fence/last > fence/' \
  script_rules_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a floor equal to the next fence is exceeded' lib/next_fence 's/floor + 1 > fence/floor + 0 > fence/' \
  script_rules_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a free key is taken with NX' acquire "s/token, 'NX', /token, /" \
  script_rules_test GrantRules.KeyTakenDuringTheScriptIsNotOverwritten
script 'a release shortens the life of meta' lib/expire_meta '/PEXPIRE/d' \
  deployment_test Servers/FenceRetention.RetentionCountsFromEndOfLease/1
script 'meta outlasts a fence that is ahead of the clock' lib/expire_meta 's/ahead > ends_in and/false and/' \
  deployment_test Servers/FenceRetention.FenceOutlastsAClockThatWentBackBeforeABreak/1
script 'the shortcut of a release shortens the life of meta' release "/'PEXPIREAT'/d" \
  script_rules_test ScriptRules.ReleaseLetsMetaExpireWhenTheHolderSays
script 'only the holder takes that shortcut' release "s/call('GET', key) == token and//" \
  script_rules_test ScriptRules.ReleaseLetsMetaExpireWhenTheHolderSays
script 'that shortcut is not for a lease with waiters' release "s/ and call('ZCARD', queue_key) == 0 and call('DEL'/ and call('DEL'/" \
  script_rules_test ScriptRules.ReleaseReportsFailedNotification
script 'renewals keep meta alive' lib/extend_key 's/if not retention/if true/' \
  deployment_test Servers/FenceRetention.LeaseHeldForWeeksShowsItsHolder/1
script 'no fence above 2^53 - 2 is granted' lib/next_fence '/error({-3})/d' \
  script_rules_test ScriptRules.AFenceThatCannotGrowIsNotGranted
script 'nothing is granted if its fence cannot be stored' lib/write_meta 's/must(/call(/' \
  script_rules_test ScriptRules.ALeaseIsGrantedOnlyOnceItsFenceIsStored

# --- Renewing ---
script 'a renewal never shortens' lib/extend_key 's/remaining < ttl + 0 and ttl or remaining/ttl/' \
  script_rules_test ScriptRules.ARenewalNeverShortens
script 'a renewal extends' lib/extend_key 's/remaining < ttl + 0 and/remaining < 0 and/' \
  script_rules_test ScriptRules.ARenewalNeverShortens
script 'a renewal that does not extend writes too' lib/extend_key "s/must('PEXPIRE', key.*/if remaining < ttl + 0 then must('PEXPIRE', key, ttl) end/" \
  script_rules_test ScriptRules.ARenewalAlwaysWrites
script 'an error of PEXPIRE is reported and not taken for a renewal' lib/extend_key "s/must('PEXPIRE'/call('PEXPIRE'/" \
  script_rules_test ScriptRules.ARefusedRenewalIsNoRenewal
script 'only the holder renews' renew 's/if value == token/if value/' \
  script_rules_test ScriptRules.OnlyTheHolderRenews
script 'a refused renewal says whether the lease is gone or taken' renew 's/return loss_of(.*/return 0/' \
  script_rules_test ScriptRules.OnlyTheHolderRenews
script 'only the holder adopts' adopt '/^if not share and value/d' \
  script_rules_test ScriptRules.OnlyTheHolderAdopts
script 'nobody adopts what was released' lib/repeat_grant '/if last.spent/d' \
  script_rules_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'an adopter gets a new fence if that of the grant is lost' lib/repeat_grant '/^  write_meta/d' \
  script_rules_test ScriptRules.AdoptIssuesNewFenceIfOldWasLost
script 'the expiry is written again as it is' touch "s/must('PEXPIRE', key, left)/must('PEXPIRE', key, 1)/" \
  script_rules_test ScriptRules.TouchingChangesNothing
script 'the expiry is written again only for the holder' touch '/return -2/d' \
  script_rules_test ScriptRules.TouchingChangesNothing

# --- Releasing ---
script 'only the holder releases' release 's/^if value == token then/if value then/' \
  queue_test QueueHandOver.ALeaseThatIsNotOursIsNotHandedOver
script 'a release without waiters frees the key' lib/hand_over "/must('DEL'/d" \
  queue_test QueueHandOver.AReleaseWithNobodyWaitingFreesTheKey
script 'a release with waiters does not free the key' lib/hand_over 's/if lease.holders == 0 then/if true then/' \
  queue_test QueueHandOver.AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel
script 'a waiter that leaves takes its entry out' release '/^  leave_queue/d' \
  queue_test QueueLeave.LeaveRemovesOnlyTheQueueEntry
script 'a release reports that the next holder could not be notified' lib/hand_over 's/notify_failed and 2 or 1/1/' \
  script_rules_test ScriptRules.ReleaseReportsFailedNotification
script 'a refused release says whether the lease is gone or taken' release 's/^local reply = loss_of.*/local reply = 0/' \
  script_rules_test ScriptRules.OnlyTheHolderReleases
script 'a lease that is released early stays for its min_hold' lib/keep_for_min_hold 's/if left <= 0/if true/' \
  queue_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the token of a lease that stays for its min_hold is marked' release '/then spend_token/d' \
  queue_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the key of a lease that stays for its min_hold expires with the min_hold' lib/keep_for_min_hold '/PEXPIRE/d' \
  queue_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the min_hold counts from the grant' lib/keep_for_min_hold 's/(since or now) + minimum/now + minimum/' \
  script_rules_test ScriptRules.AMinHoldCountsFromTheGrant
script 'the min_hold counts from now if the grant is forgotten' lib/keep_for_min_hold 's/(since or now) + minimum/(since or 0) + minimum/' \
  queue_test MinHoldQueue.LeaseWithoutMetaKeyLastsAtMostFullMinHold
script 'a second release is told that it was released' release 's/return 3/return 1/' \
  script_rules_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'the first waiters are told that a min_hold ends the lease sooner' lib/hint_waiters 's/publish(channel_id, waiter)/0/' \
  queue_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'no more than three waiters are told that a min_hold ends the lease sooner' lib/hint_waiters 's/if notified > 2 then break end//' \
  queue_test MinHoldQueue.EarlyReleaseCostIsIndependentOfQueueLength
script 'only the holder frees' free 's/if value == token/if value/' \
  script_rules_test ScriptRules.OnlyTheHolderFrees
script 'a break does not delete a key that is no lease' break '/return {-4/d' \
  script_rules_test ScriptRules.BreakLeavesNonLeaseKey
script 'a break deletes a foreign value only if it is forced' break '/return {-5/d' \
  data_key_test Servers/DataKey.OnlyAForcedBreakRemovesAForeignLock/0
script 'quorum: a break deletes a foreign value only if it is forced' quorum_break '/return {-5/d' \
  data_key_test Servers/DataKey.OnlyAForcedBreakRemovesAForeignLock/1
script 'a break hands the lease to the first waiter' break "s/hand_over(value, retention)/must('DEL', key)/" \
  queue_test QueueHandOver.ABrokenLeaseGoesToTheFirstWaiter

# --- Handing over ---
script 'a waiter that no longer polls is skipped' lib/admit 's/age >= 0 and age <= waiter.lifetime/true/' \
  queue_test QueueDeadWaiters.StaleWaiterIsSkipped
script 'waiters whose arrival is in the future are skipped' lib/admit 's/age >= 0 and //' \
  queue_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'a waiter with a heartbeat is alive' lib/admit '/if alive_until then/d' \
  queue_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a heartbeat counts until its time' lib/admit 's/alive_until >= now . 1000/true/' \
  queue_test QueueDeadWaiters.WaiterThatStoppedPollingIsSkipped
script 'the heartbeat of a waiter that is served is removed' lib/admit '/HDEL/d' \
  script_rules_test ScriptRules.ServedWaitersHeartbeatIsRemoved
script 'an entry of the releasing token is dropped' lib/admit 's/ and not is_caller//' \
  queue_test QueueLeave.EntryOfReleasingHolderIsDroppedNotGranted
script 'an unreachable waiter is skipped' lib/admit 's/return subscribers ~= 0/return true/' \
  queue_test QueueDeadWaiters.UnreachableWaiterIsSkipped
script 'a lease is reserved for a waiter without a subscription for half its lifetime' lib/admit '/if not waiter.subscribed then waiter/d' \
  queue_test QueueReserve.UnsubscribedWaiterGetsReservationForHalfItsLifetime
script 'whoever finds the lease reserved for a waiter is told for how long' lib/admit '/^  waiter.remaining = /d' \
  script_rules_test ScriptRules.UnannouncedTurnReportsItsReservationTime
script 'no fence above 2^53 - 2 is handed over' lib/admit 's/if ok and written/if written/' \
  queue_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'the fence is stored before the key' lib/commit_grants '/^  write_meta/d' \
  queue_test QueueHandOver.AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel
script 'a waiter that cannot be served keeps its position' lib/admit 's/do requeue(.*) end/do table.remove(lease.holders) end/' \
  queue_test QueueReserve.UserDeniedWritesFreesLeaseAndKeepsWaiterOrder
script 'the queue of a waiter that cannot be served expires' lib/admit "/'PEXPIRE', queue_key/d" \
  queue_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'a waiter keeps its position if the server refuses to tell the time' lib/hand_over 's/lease.now and admit/admit/' \
  queue_test QueueReserve.UserDeniedTimeFreesLeaseAndKeepsWaiters
script 'a waiter is told its grant' lib/admit 's/if publish(.*) then return true/if true then return true/' \
  queue_test QueueHandOver.OnlyGrantedWaiterIsNotifiedWithFenceAndTime
script 'a lease is reserved for a waiter that could not be notified for half its lifetime' lib/admit "/call('PEXPIRE', key,/d" \
  queue_test QueueReserve.UserDeniedPublishReservesInOrder
script 'if the server does not count subscribers, the waiter is told to poll' lib/admit '/^    publish(/d' \
  queue_test QueueReserve.UserDeniedSubscriberCountSendsReservationHint
script 'a waiter leaves the queue whether or not its entry names a subscription' lib/leave_queue 's/, without_channel(entry))/)/' \
  queue_test QueueLeave.LeaveRemovesEntryInEitherForm
script 'an error of ZREM is reported when a waiter leaves the queue' lib/leave_queue '/error(refusal)/d' \
  queue_test QueueLeave.RejectedLeaveIsNotTreatedAsDone
script 'a waiter that leaves the queue removes its heartbeat' lib/leave_queue "/call('HDEL', seen_key, token)/d" \
  queue_test QueueDeadWaiters.OldWaiterTakingFreeLeaseLeavesNoHeartbeat

# --- Shares ---
script 'shares: all permits count' lib/totals 's/lease.permits + permits/lease.permits + 1/' \
  script_rules_test ShareRules.PermitsFitIntoTheLowestLimit
script 'shares: the lowest limit binds' lib/commit_grants 's/ and permits <= lease.limit//' \
  script_rules_test ShareRules.PermitsFitIntoTheLowestLimit
script 'shares: the holders are of one kind' lib/commit_grants 's/lease.kind == holder.kind and //' \
  script_rules_test ShareRules.ReadersAndASemaphoreExcludeEachOther
script 'shares: a waiter is told when enough has expired' lib/explain_busy '/table.sort/d' \
  script_rules_test ShareRules.PermitsFitIntoTheLowestLimit
script 'shares: a waiter behind a blocked one does not poll' lib/explain_busy 's/{request, blocked}/{request}/' \
  script_rules_test ShareRules.ReadersWaitBehindAWriterAndEnterTogether
script 'shares: no slot is held twice' lib/slots "s/(slot and '0' or '1')/'0'/" \
  script_rules_test ShareRules.GrantKeepsItsFenceAndSlotWhileOthersComeAndGo
script 'shares: fences grow if meta is lost' lib/commit_grants 's/lease.fence > 0 and lease.fence or //' \
  script_rules_test ShareRules.GrantKeepsItsFenceAndSlotWhileOthersComeAndGo
script 'shares: meta outlives the longest share' lib/commit_grants "s/who, ttl,/who, '1',/" \
  script_rules_test ShareRules.MetaOutlivesAllHoldersAndThenExpiresWithTheRetention
script 'shares: the last release shortens the life of meta' lib/hand_over 's/not shares and token or nil/token/' \
  script_rules_test ShareRules.MetaOutlivesAllHoldersAndThenExpiresWithTheRetention
script 'shares: the last release deletes the key' release 's/was_held and lease.holders > 0 and/was_held and/' \
  script_rules_test ShareRules.MetaOutlivesAllHoldersAndThenExpiresWithTheRetention
script 'shares: each expires on its own' lib/sweep 's/if each.remaining >= 0/if true/' \
  script_rules_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a sweep runs only when it is due' lib/open_lease 's/until_sweep(lease) < 0/true/' \
  script_rules_test ShareRules.SweepOfManyHoldersWaitsALittle
script 'shares: the key lasts as long as the longest' lib/commit_grants 's/lease.holders > #granted and covering_ttl(longest) or //' \
  script_rules_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a renewal revives nothing' lib/extend_share '/if remaining < 0/d' \
  script_rules_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a renewal never shortens' lib/extend_share 's/math.max(remaining, ttl + 0)/ttl/' \
  script_rules_test ShareRules.RenewalExtendsOnlyItsShareAndNeverShortens
script 'shares: a renewal extends the key' lib/extend_share "/must('PEXPIRE'/d" \
  script_rules_test ShareRules.RenewalExtendsOnlyItsShareAndNeverShortens
script 'shares: a key that persists gets the longest expiry' lib/covering_ttl '/if remaining < 0/d' \
  script_rules_test ShareRules.RenewalExtendsOnlyItsShareAndNeverShortens
script 'shares: a release deletes the share' lib/remove_share "/must('HDEL'/d" \
  script_rules_test ShareRules.FullServerRenewsAndFreesButGrantsNothing
script 'shares: nobody passes a waiter that does not fit' lib/admit '/not fits(lease, waiter)/,/end/ s/return false/return true/' \
  script_rules_test ShareRules.ReadersWaitBehindAWriterAndEnterTogether
script 'shares: a waiter that does not fit keeps its position' lib/admit 's/local is_free = .*/local is_free = true/' \
  script_rules_test ShareRules.ReadersWaitBehindAWriterAndEnterTogether
script 'shares: a waiter that does not fit keeps its heartbeat' lib/admit '/^      heartbeats.* = nil$/d' \
  script_rules_test ShareRules.BlockedHeadKeepsItsHeartbeatUntilItIsDead
script 'shares: a waiter gets only one' lib/admit 's/ and not has_share//' \
  script_rules_test ShareRules.WaiterWithTwoEntriesGetsOneShare
script 'shares: a withdrawal admits those behind' release 's/hand_over(token, retention, lease)/1/' \
  script_rules_test ShareRules.WaitersBehindALeavingHeadEnterAtOnce
script 'shares: a last request admits those behind' lib/request_turn 's/(enters or leaves)/enters/' \
  script_rules_test ShareRules.WaitersBehindALeavingHeadEnterAtOnce
script 'shares: a lost entry keeps its position' lib/request_turn 's/ or blocked and arrival > 0.* + 0)/)/' \
  script_rules_test ShareRules.WaiterWhoseEntryWasLostIsStillAheadOfLaterOnes
script 'shares: a full block is passed over' lib/slots "s/and '0' or '1') .. string.sub(full/and '0' or '0') .. string.sub(full/" \
  script_rules_test ShareRules.SlotIsTheLowestFreeOneAcrossBlocks
script 'shares: a release returns its permits' lib/remove_share 's/lease.permits - permits/lease.permits/' \
  script_rules_test ShareRules.ReleaseReturnsItsPermits
script 'shares: a released slot is free again' lib/remove_share 's/save_totals(lease, field, block)/save_totals(lease)/' \
  script_rules_test ShareRules.GrantKeepsItsFenceAndSlotWhileOthersComeAndGo
script 'shares: a limit goes with its last holder' lib/remove_share '/if lease.at_limit == 0/d' \
  script_rules_test ShareRules.LimitRisesWhenItsLastHolderLeaves
script 'shares: a brief share makes the sweep due sooner' lib/commit_grants 's/if expiry < lease.earliest then/if lease.holders < 2 then/' \
  script_rules_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a sweep cuts the expiry of the key' lib/sweep "/must('PEXPIRE'/d" \
  script_rules_test ShareRules.SweepLetsTheKeyEndWithItsLastShare
script 'shares: an expired share is not released' lib/open_lease 's/share and remaining >= 0/share/' \
  script_rules_test ShareRules.ExpiredShareIsNeitherReleasedNorCountedTwice
script 'shares: waiters beyond one call are told to ask' lib/admit '/^      hint_waiters()/d' \
  script_rules_test ShareRules.WaitersBeyondOneCallAreToldToAsk
script 'shares: many holders are not read for a busy reply' lib/explain_busy '/lease.holders >= 16/d' \
  script_rules_test ShareRules.CommandsDoNotDependOnTheNumberOfHolders
script 'shares: the shortcut keeps the limit' lib/take_permit 's/permits >= limit or //' \
  script_rules_test ShareRules.ShortcutKeepsTheRulesOfAdmission
script 'shares: the shortcut is only for the same limit' lib/take_permit 's/ or string.sub(token, 50).* then/ then/' \
  script_rules_test ShareRules.ShortcutKeepsTheRulesOfAdmission
script 'shares: the shortcut is not for a repeated request' lib/take_permit 's/ or fields.2. then/ then/' \
  script_rules_test ShareRules.ShortcutKeepsTheRulesOfAdmission
script 'shares: the shortcut extends the key' lib/take_permit "/call('PEXPIRE'/d" \
  script_rules_test ShareRules.ShortcutKeepsTheRulesOfAdmission
script 'shares: the shortcut makes the sweep due sooner' lib/take_permit 's/expiry < earliest and expiry or //' \
  script_rules_test ShareRules.ShortcutKeepsTheRulesOfAdmission
script 'shares: the shortcut passes no waiter' acquire "s/ or call('ZCARD', queue_key)) == 0/ or 0) == 0/" \
  script_rules_test ShareRules.ShortcutKeepsTheRulesOfAdmission
script "shares: another library's hash is not free" lib/read_key "s/>= 0 then return '' end/>= 0 then return end/" \
  script_rules_test ShareRules.OtherHashesAndSortedSetsAreBusyAndLeftAlone
script 'shares: no other field passes for one' lib/read_key "s/string.find(token, '+', 1, true) and fields/fields/" \
  script_rules_test ShareRules.FenceIsNoToken
script 'shares: only our tokens have one' lib/share_of "s/string.find(token, '.', 1, true) == 17/true/" \
  script_rules_test ShareRules.NothingElsePassesForAShare
script 'shares: a break by fence spares other grants' break '/^if last and not/d' \
  script_rules_test ShareRules.BreakEndsOneHolderOrAll

# --- Fenced values ---
script 'an older fence is refused' fenced_set '/STALE, newest/d' \
  script_rules_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence
script 'what is no fenced value is left alone' fenced_set '/EXISTS/d' \
  script_rules_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence
script 'a value whose fence is no number is left alone' fenced_set "s/not string.match(newest, '^%d+\$')/false/" \
  script_rules_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence

# --- Formats of a later release ---
script 'a newer meta grants nothing' lib/next_fence "s/if fence or not string.find(.*) then/if true then/" \
  deployment_test NewerFormat.MetaMakesAFreeNameBusyForEveryKind
script 'a newer meta grants nothing in a quorum' lib/parse_meta "s/return is_newer and/return false and/" \
  deployment_test NewerFormat.MetaMakesAServerOfAQuorumBusy
script 'a newer waiter is granted nothing' lib/admit "s/ and waiter.is_newer then/ and false then/" \
  deployment_test NewerFormat.LiveWaiterKeepsItsTurnButIsGrantedNothing
script 'a newer waiter that is dead is dropped' lib/admit "s/is_waiting and waiter.is_newer/waiter and waiter.is_newer/" \
  deployment_test NewerFormat.DeadWaiterHoldsUpNobody
script 'a newer fenced value is not replaced' fenced_set "s/ or must('HGET', key, 'version') ~= '1'//" \
  deployment_test NewerFormat.FencedValueIsNeitherReadNorReplaced

# --- Quorums ---
script 'quorum: a late request is granted nothing' quorum_acquire '/^if not_after/d' \
  script_rules_test QuorumScripts.LateAcquireIsNotGranted
script 'quorum: a released token is granted nothing' quorum_acquire '/^if last.spent/d' \
  script_rules_test QuorumScripts.ReleasedTokenIsNotGranted
script 'quorum: the holder gets its fence again' quorum_acquire '/if last.since/d' \
  script_rules_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: a fence is made of the common time' quorum_acquire 's/floor, proposed)/floor, now)/' \
  script_rules_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: a time that is far ahead makes no fence' quorum_acquire 's/ or proposed > now + tolerance//' \
  script_rules_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: only the holder is raised' quorum_raise '/^if value ~= token/d' \
  script_rules_test QuorumScripts.FenceIsRaisedOnlyForHolderAndNeverLowered
script 'quorum: no fence is lowered' quorum_raise '/>= wanted + 0/d' \
  script_rules_test QuorumScripts.FenceIsRaisedOnlyForHolderAndNeverLowered
script 'quorum: a raised fence is kept for longer' quorum_raise 's/ + (wanted - old_fence) . 1048.576//' \
  script_rules_test GrantRules.RaisedFenceIsKeptLonger
script 'quorum: a release notifies the waiters' lib/announce_free 's/channel, numsub.2./channel, 0/' \
  script_rules_test QuorumScripts.NotificationCarriesWaiterCount
script 'quorum: only the holder releases' quorum_release '/^if value and value ~= token/d' \
  script_rules_test QuorumScripts.OnlyHolderReleases
script 'quorum: a lost lease is restored' quorum_renew 's/^return must(.*/return 2/' \
  script_rules_test QuorumScripts.RenewalRestoresLostLeaseWithItsFence
script 'quorum: a lease is not restored without a fence' quorum_renew "/^if fence == '0'/d" \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored after a release or break' quorum_renew '/^if last.spent/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored after a newer grant' quorum_renew '/now_text, last.fence}/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored too late' quorum_renew '/return {0, now_text} end/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a break spends the token' quorum_break '/^spend_token/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease

# --- The loop ---
mutant 'a reply that has arrived wins over a timeout' resp/connection.ipp 's/max_reads_per_turn = 32/max_reads_per_turn = 1/' \
  protocol_test ConnectionTest.PausedProcessReadsAWholeWindowOfRepliesBeforeTimingOut
mutant 'an earlier timer interrupts the poll' io/loop_driver.ipp 's/ || timers_.next() < poll_until_//' \
  io_test LoopThreads.EarlierTimerInterruptsAnotherThreadsPoll
mutant 'background tasks get a driver when the last caller leaves' io/loop_driver.ipp '/if (has_work()) find_driver();/d' \
  io_test LoopThreads.BackgroundTaskGoesOnAfterTheLastCallerLeft
mutant 'a blocked caller does not keep the loop from others' io/loop_driver.ipp '/) take_over();/d' \
  io_test LoopThreads.BlockedDriverDelaysNoOtherCaller
mutant 'a signal ends only one wait' io/signal.ipp 's/return std::exchange(set_, false);/return set_;/' \
  io_test SignalTest.PostBeforeWaitEndsExactlyOneWait

# --- Connections ---
mutant 'a late reply is not matched to a later request' resp/connection.ipp \
  's/^  entry_of(request).request = nullptr;/  in_flight_.pop_front(), ++completed_;/' \
  protocol_test ConnectionTest.LateReplyIsNeverMatchedToLaterRequest
mutant 'a late reply completes its abandoned request' resp/connection.ipp \
  's/if (--entry.replies > 0)/if (request == nullptr || --entry.replies > 0)/' \
  protocol_test ConnectionTest.ConnectionSettlesWhenPendingRepliesArrive
mutant 'an unsolicited reply closes the connection' resp/connection.ipp 's/if (is_idle() && !subscriber_)/if (false)/' \
  protocol_test ConnectionTest.UnsolicitedReplyMatchesNoRequest
mutant 'trickling bytes do not extend a timeout' io/loop.ipp \
  's/while (timers_.next() <= /while (descriptors_[0].revents == 0 \&\& timers_.next() <= /' \
  protocol_test ConnectionTest.TricklingBytesDoNotExtendTimeout
mutant 'a sample of the server clock counts from before its request' resp/server_clock.hpp 's/{sent, micros/{received, micros/' \
  faults_test NodeAcquireRules.AcquireCutoffIsNeverBeforeTheDeadline
mutant 'a sent request is in doubt when its connection breaks' resp/connection.ipp \
  's/entry.end <= bytes_sent_ ?/entry.end < bytes_sent_ ?/' \
  protocol_test ConnectionTest.AReplyCutAnywhereIsInDoubt
mutant 'a request with an unsent byte was not executed' resp/connection.ipp 's/entry.end <= bytes_sent_ ?/true ?/' \
  protocol_test ConnectionTest.AnyUnsentByteProvesNonExecution
mutant 'a caller that gives up does not close a shared connection' resp/connection.ipp \
  's/^  entry_of(request).request = nullptr;/  return close(no_reply(server_, stopped));/' \
  faults_test SharedConnection.CallersGetOwnRepliesAfterOthersGaveUp
mutant 'an abandoned request keeps its connection open' resp/connection.ipp \
  's/^  entry_of(request).request = nullptr;/  if (in_flight_.size() == 1) return close(no_reply(server_, stopped));&/' \
  faults_test InDoubtAcquireRules.InDoubtAcquireLeavesConnectionOpen
mutant 'unsent output is bounded' resp/connection.ipp 's/ || output_.size() - output_sent_ >= max_output//' \
  protocol_test LinkTest.UnsentOutputFillsTheWindow
mutant 'a pushed message is not a reply' resp/connection.ipp 's/(subscriber_ && is_pushed(reply)) || //' \
  protocol_test LinkTest.PushedMessageIsNotTakenForAReply

# --- Links ---
mutant 'a stalled connection is replaced' resp/connection.ipp 's/return now >= overdue_at_/return false/' \
  protocol_test LinkTest.StalledConnectionIsReplacedAndDrains
mutant 'a connection that gets replies is not stalled' resp/connection.ipp 's/progress_at_ = replied_at_ =/replied_at_ =/' \
  protocol_test LinkTest.SlowConnectionIsKeptWhileRepliesCome
mutant 'a replaced connection stays open until its replies have come' resp/link.ipp 's/return each->is_idle();/return true;/' \
  protocol_test LinkTest.StalledConnectionIsReplacedAndDrains
mutant 'the number of draining connections is bounded' resp/link_connect.ipp 's/draining_.size() > room/false/' \
  protocol_test LinkTest.DrainingConnectionsAreBounded
mutant 'a draining connection that a caller waits for is not dropped' resp/link_connect.ipp 's/unused != draining_.end() ? unused : //' \
  protocol_test LinkTest.AwaitedConnectionOutlastsManyReplacements
mutant 'requests fail when their connection is dropped' resp/connection.ipp '/::~Connection/,/^}/s/if (is_idle())/if (true)/' \
  protocol_test LinkTest.DroppedConnectionLeavesItsRequestsInDoubt
mutant 'the backlog gets a new connection when one breaks' resp/link.ipp '/start_attempt(Deadline::min())/d' \
  protocol_test LinkTest.BacklogMovesToANewConnectionWhenOneBreaks
mutant 'a reply makes room for the backlog' resp/connection.ipp '/handler_->on_progress();/d' \
  protocol_test LinkTest.BacklogIsServedInOrderWithReleasesFirst
mutant 'releases leave the backlog before acquires' resp/link.ipp \
  's/backlogs_\[static_cast<std::size_t>(priority)\]/backlogs_[0]/' \
  protocol_test LinkTest.BacklogIsServedInOrderWithReleasesFirst
mutant 'the backlog is bounded' resp/link.ipp 's/backlog.size == max_backlog/false/' \
  protocol_test LinkTest.FullBacklogRefusesAcquiresButNotReleases
mutant 'a request that expired in the backlog is not sent' resp/link.ipp 's/loop().cached_now() < request->time_.deadline/true/' \
  protocol_test LinkTest.ReleaseThatExpiredInTheBacklogIsNotSentWhenRoomComes
mutant 'the backoff between connection attempts grows' resp/reconnect_backoff.hpp 's/delay_ \* 3 \/ 2/delay_/' \
  protocol_test LinkTest.RequestsShareTheBackoffFromARefusingServer
mutant 'an attempt to connect outlasts its request' resp/link_connect.ipp '/begun + min_connect_timeout/d' \
  protocol_test LinkTest.AttemptOutlastsTheRequestThatBeganIt
mutant 'an attempt to connect gets more time after a timeout' resp/link_connect.ipp 's/2 \* connect_time_/connect_time_/' \
  topology_test Reconnect.AttemptGetsMoreTimeUntilItSucceeds

# --- Retries ---
mutant 'an acquire that arrived too late is resent' backend/redis/redis_backend.ipp '/if (reply.too_late &&/d' \
  faults_test NodeAcquireRules.LateAcquireIsResentOnce
mutant 'the cutoff of a request allows for the error of the server clock' resp/server_clock.hpp 's/sample_->round_trip + //' \
  faults_test NodeAcquireRules.AcquireCutoffIncludesServerClockUncertainty
mutant 'a request tries at most three connections' backend/redis/execute.ipp 's/++connections_tried_ < /connections_tried_++ < /' \
  faults_test Retry.RenewalTriesThreeConnectionsAtMost
mutant 'a request in doubt is resent only if it is idempotent' backend/redis/execute.ipp \
  '/if (in_doubt && !command_.idempotent)/d' \
  faults_test Retry.AcquireAndBreakInDoubtAreNotResent
mutant 'a refused retry leaves the first attempt in doubt' backend/redis/execute.ipp '/in_doubt_ = in_doubt_ || in_doubt;/d' \
  faults_test Retry.RefusedResendLeavesFirstAttemptInDoubt
mutant 'a request is resent after NOSCRIPT' backend/redis/execute.ipp 's/++noscript_replies_ <= 2/false/' \
  faults_test Retry.ScriptTextIsResentIfItsConnectionBreaks
mutant 'a request that gets NOSCRIPT twice sends the text itself' backend/redis/execute.ipp '/out.by_text = noscript/d' \
  faults_test ForgottenScript.SecondNoscriptIsAnsweredWithTheText

# --- Requests in doubt ---
mutant 'a retry keeps the latest cutoff of its requests' backend/redis/redis_backend.ipp \
  's/std::max(doubt.refused_after, response.refused_after)/response.refused_after/' \
  faults_test InDoubtAcquireRules.RetriedInDoubtAcquireKeepsLatestCutoff
mutant 'an acquire in doubt is withdrawn behind its request' backend/redis/redis_backend.ipp '/command.behind = request.doubt/d' \
  faults_test InDoubtAcquireRules.InDoubtAcquireIsWithdrawnBehindItsRequest
mutant '"not held" is final only after the cutoff' backend/withdrawal_queue.ipp 's/|| sent >= refused_after ||/|| true ||/' \
  faults_test InDoubtAcquireRules.AcquireStaysInDoubtUntilServerWouldRefuseIt
mutant 'a withdrawal of several requests is repeated until their cutoff' backend/withdrawal_queue.ipp \
  's/(is_unbounded && released/(released/' \
  command_test WithdrawalQueueTest.WithdrawalThatMayHaveOvertakenIsRepeatedOnce

# --- Waiting ---
mutant 'a request does not follow another onto a closed connection' resp/link.ipp '/earlier->catch_up();/d' \
  faults_test NodeWaiterRules.WaiterUsesNewConnectionAfterClose
mutant 'a waiter keeps the latest cutoff of its lost requests' backend/redis/redis_backend.ipp \
  's/doubt.unordered_until = doubt.refused_after;/{}/' \
  faults_test NodeWaiterRules.ReplySettlesOnlyRequestsOfItsOwnConnection
mutant 'a waiter leaves the queue behind its pending request' backend/redis/redis_backend.ipp \
  '/command.behind = request.doubt->connection;/d' \
  faults_test NodeWaiterRules.WaiterSendsLeaveBehindPendingRequest
mutant 'a waiter leaves a connection after two timeouts' backend/redis/redis_queue.ipp '/waiter.followed = doubt.connection;/d' \
  faults_test NodeWaiterRules.WaiterFollowsPendingRequestOncePerConnection
mutant 'a grant for another key is only a hint' backend/redis/queue_entry.hpp 's/return message == key ? grant : GrantMessage{};/return grant;/' \
  faults_test NodeWaiterRules.WaiterTreatsGrantForOtherKeyAsHint
mutant 'a message for the former user of a channel is skipped' backend/redis/redis_queue.ipp \
  's/ || !GrantMessage::is_for(.*token)//' \
  faults_test NodeWaiterRules.WaiterIgnoresMessageForAnotherWaiter
mutant 'the channel of a waiter that is still queued is not reused' backend/redis/redis_queue.ipp 's/ && !waiter_.in_queue//' \
  faults_test NodeWaiterRules.SubscriptionOfDestroyedQueuedWaiterIsNotReused
mutant 'an unused subscription is closed' backend/redis/subscriber.ipp '/expiry_.spawn(expire_idle())/d' \
  queue_test QueueLeave.UnusedSubscriptionIsClosed
mutant 'a waiter that ends while queued is unsubscribed' backend/redis/subscriber.ipp '/unsubscribe(subscription.channel_, false)/d' \
  queue_client_test QueueChannels.UncleanExitKeepsOtherWaitersSubscribed
mutant 'only its own token proves a plain acquire' backend/redis/replies.ipp 's/response.reply.text != token/token.empty()/' \
  guards_test Unfenced.FencedAndUnfencedCallersExcludeEachOtherAndHandOver/server
mutant 'SET NX is sent only once, whatever error it gets' backend/redis/redis_queue.ipp 's/if (attempt.was_sent)/if (error_in(outcome) == nullptr)/' \
  guards_test UnfencedRetry.DeadlineIsBeforeTheExpiryIfOnlySetSucceeded
mutant 'a SET with an ambiguous error is withdrawn' backend/redis/redis_backend.ipp '/if (reply.is_error()) return classify/d' \
  guards_test UnfencedBehindProxy.SetIsWithdrawn
mutant 'a plain acquire reads no large value' backend/redis/commands.ipp 's/"0", last_offset/"0", "9999999"/' \
  guards_test UnfencedRequests.LargeValueAtTheKeyDoesNotDisturbOtherCalls
mutant 'an idle shard channel serves only its own name' backend/redis/subscriber.ipp 's/shard_suffix() == shard_suffix/shard_suffix().ends_with(shard_suffix)/' \
  cluster_move_test ClusterWaiter.DoesNotTakeTheIdleChannelOfALongerName
mutant 'the WRONGTYPE of Kvrocks is understood' resp/server_errors.ipp '/if (text.starts_with(prefix))/d' \
  guards_test KvrocksErrors.HashOfAnApplicationIsNoLease
mutant 'a loss is reported after its grant' background/renewer_step.ipp 's/ && entry.is_announced//' \
  guards_test SlowObserverAtOneServer.LossWhileItBlocksIsReportedAfterTheGrant
mutant 'a waiter follows its slot at once' backend/redis/subscriber.ipp '/subscription.active_ = false;/d' \
  cluster_move_test ClusterSlotMigration.WaiterFollowsItsSlotAtOnce

# --- The Renewer ---
mutant 'the renewals of an ended lease are cancelled' background/renewer.ipp '/entry.renewals.cancel();/d' \
  renewer_test_real RenewerRules.ReleaseCancelsQueuedRenewal
mutant 'a reply is judged by the time when it is read' background/renewer_requests.ipp \
  '/>= near_the_end/s/config_.clock.now()/renewal.counted_from/' \
  renewer_test_real RenewerRules.ReplyNearDeadlineIsJudgedWhenRead
mutant 'a queued renewal is not sent once its lease is lost' background/renewer_step.ipp '/entry.renewals.cancel();/d' \
  renewer_test_real RenewerRules.NothingIsRenewedPastItsDeadlineWhileLossesAreSignalled

# --- The lease ---
mutant 'a renewal that is answered after the deadline does not count' lease/lease_state.ipp \
  's/on_renewed(number, renewal.counted_from, answered)/on_renewed(number, renewal.counted_from, begun)/' \
  lease_test LateLeaseReply.LateRenewalReplyDoesNotReviveExpiredLease
mutant 'a renewal that is answered after its own deadline does not count' lease/lease_state.ipp '/if (answered >= deadline) return/d' \
  lease_test LateLeaseReply.AdoptionReplyAfterDeadlineYieldsNoLease
mutant 'a release that is answered after the deadline is a loss by time' lease/lease_state.ipp \
  's/cause = was_held && now() >= deadline ? LossCause::deadline : released.cause/cause = released.cause/' \
  lease_test LateLeaseReply.LateReleaseReplyReportsPassedDeadline
mutant 'a request that may be executed after the release is withdrawn' lease/lease_state.ipp \
  's/const bool may_overtake = .*/const bool may_overtake = false;/' \
  lease_test LateRequest.RequestExecutedAfterReleaseIsWithdrawn

# --- Fork ---
mutant 'a forked child knows that it was forked' os/fork.ipp 's/^  forks.fetch_add(1);//' \
  process_test Fork.GenerationGrowsInEveryChildAndNeverInTheParent
mutant 'a child closes the sockets of its parent' os/fork.ipp 's/closed_by_fork)) ::close(fd);/closed_by_fork)) continue;/' \
  process_test Fork.ChildFindsTheSocketClosedAndTheParentsConnectionLivesOn
mutant 'the slot of a socket that a fork closed is not given to another socket' os/fork.ipp 's/constexpr int closed_by_fork = -1;/constexpr int closed_by_fork = -2;/' \
  process_test Fork.ASlotWhoseOwnerLivesOnInTheChildIsNotGivenToAnother
mutant 'a socket is shut down before it is closed' os/fork.ipp 's/fd >= 0) ::shutdown(fd, SHUT_RDWR);/fd >= 0) (void)fd;/' \
  process_test OwnedFd.SocketIsShutDownDespiteDuplicateDescriptor
mutant 'a child does not renew the lease of its parent' lease/lease_state.ipp \
  '/State::renew() noexcept/,/^}/s/context.in_forked_child() || //' \
  process_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent
mutant 'a child does not release the lease of its parent' lease/lease_state.ipp \
  '/State::begin_release(bool/,/^}/s/context.in_forked_child() || //' \
  process_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent

# --- A server that hangs, or is a replica now ---
mutant 'the destructors of many leases wait once for a server that hangs' lease/lease_state.ipp 's/ && releasing.may_defer)/ \&\& false)/' \
  renewer_test RenewerLifecycle.GuardDestructorsShareOneTimeoutOnHungServer
mutant 'a demoted server is left, also without sentinels' resp/connection.ipp '/::on_demoted/,/^}/s/retired_ = true;//' \
  faults_test ServerByHostname.ClientLeavesServerDemotedToReplica
mutant 'the addresses of replicas are tried last' resp/connect.ipp '/put_replicas_last/d' \
  dns_test ReplicasFirst.OneCallReachesThePrimaryAlsoAfterAFailover
mutant 'a call tries each address of a name once' backend/redis/execute.ipp 's/++replicas_tried_ < /replicas_tried_ < /' \
  dns_test ReplicasFirst.CallEndsWhenEveryAddressHasRefusedIt

# --- Overload and sick connections ---
mutant 'the queueing delay is held to a part of the timeout' resp/admission.hpp '/in_flight >= min_window && delay/d' \
  protocol_test SlowServer.WindowFollowsTheTimeout
mutant 'distance is not load' resp/admission.hpp 's/may_hope(in_flight, left) ?/false ?/' \
  topology_test Topology/DistantServers.BurstIsGranted/quorum
mutant 'a fast reply does not undo what slow ones have shown' resp/admission.hpp '/if (depth > min_window) remember_work/d' \
  topology_test Topology/OverloadFromTheStart.NewClientSoonGetsMostOfTheCapacity/quorum
mutant 'the distance is trusted step by step' resp/admission.hpp 's/max_growth = 4/max_growth = 400/' \
  topology_test Topology/OverloadFromTheStart.NewClientSoonGetsMostOfTheCapacity/cluster
mutant 'a request that cannot wait for the next step is sent' resp/admission.hpp 's/ || left < 2 \* distance_//' \
  topology_test Topology/DistantServers.BurstWithAShortTtlIsGranted/quorum
mutant 'under overload the newest request goes first' resp/admission.hpp 's/waiting.back()/waiting.front()/g' \
  protocol_test SlowServer.NewestGoesFirstWhenTheOldestIsTooLate
mutant 'a quorum admits a call as a whole' backend/quorum/quorum_admission.ipp 's/if (waiting_.empty() && .* == nullptr)/if (true)/' \
  topology_test OverloadedQuorum.ServersOfUnequalSpeedWorkOnTheSameCalls
mutant 'one text serves all requests that got NOSCRIPT' resp/connection.ipp 's/ & ~texts_in_flight_//' \
  faults_test ForgottenScript.TextInFlightServesALaterNoscript
mutant 'a withdrawal waits for a server that has stalled' background/withdrawals.ipp 's/= orphan.expires_by}/= Deadline::min()}/' \
  topology_test Topology/Overload.UnansweredAcquireCostsOneWithdrawal/single
mutant 'few withdrawals are in flight' backend/withdrawal_queue.ipp 's/1 : max_in_flight/1 : max_size/' \
  command_test WithdrawalQueueTest.OrphanCostsOneRequestAndFewAreInFlight
mutant 'withdrawals that fail are repeated one at a time' backend/withdrawal_queue.ipp 's/is_throttled = .*/is_throttled = false;/' \
  command_test WithdrawalQueueTest.RetriesGoOneAtATimeUntilOneSucceeds
mutant 'a withdrawal that may have overtaken is not final' backend/withdrawal_queue.ipp 's/sent >= refused_after/true/' \
  command_test WithdrawalQueueTest.WithdrawalThatMayHaveOvertakenIsRepeatedOnce
mutant 'a renewal that finds no connection uses that of the calls' background/renewer_requests.ipp '/entry.use_call_loop = true/d' \
  topology_test Topology/FullServer.GuardIsRenewedOverTheConnectionOfTheCalls/single
mutant 'a connection that refuses requests is replaced' resp/link_connect.ipp '/is_outdated_ = true/d' \
  topology_test Balancer.GuardFindsTheNewPrimary
mutant 'a silent subscriber connection is replaced' backend/redis/subscriber.ipp '/!link_.is_usable()) disconnect/d' \
  topology_test SilentSubscriber.IsReplacedForTheOtherWaitersToo
mutant "a quorum's release is repeated after an unanswered renewal" backend/quorum/quorum_renew.ipp 's/if (servers != 0)/if (false)/' \
  topology_test QuorumRepair.RepairThatIsDelayedPastTheReleaseIsUndone

# --- Replica acknowledgements ---
mutant 'a renewal counts once enough replicas have it' backend/redis/redis_backend.ipp \
  's/if (config_.acks && renewal/if (false \&\& renewal/' \
  replica_acks_test Acks.ARenewalThatNoReplicaHasDoesNotMoveTheDeadline
mutant 'a redirection after the grant is a transient error' backend/redis/ack_group.ipp 's/if (word == "MOVED".*/if (false)/' \
  faults_test ReplicaAckRules.AckedRenewalIsNotReadyIfNodeIsReplaced
mutant 'a grant whose WAIT fails is too_few_acks' backend/redis/redis_queue.ipp '/if (!error->is_final() /d' \
  faults_test ReplicaAckRules.AcquireIsNotRetriedWithReleasedToken
mutant 'an acknowledgement counts only from a server that has the lease' backend/redis/ack_group.ipp \
  's/if (!has_its_ttl(.*/if (false) {/' \
  faults_test ReplicaAckRules.AckedRenewalFailsWithoutFullTtl

# --- Quorum ---
mutant 'a late refusal withdraws nothing after a later renewal' backend/quorum/quorum_renew.ipp 's/ && !superseded//' \
  quorum_test QuorumBatchLateRefusal.LateRefusalWithdrawsNothingAfterLaterRenewal
mutant 'a late refusal withdraws the lease from the minority' backend/quorum/quorum_renew.ipp \
  's/ && grants_.may_be_renewed_after(.*)//' \
  quorum_test QuorumBatchLateRefusal.LateRefusalWithdrawsLeaseFromMinority
mutant 'a server that does not sync while it saves may lose leases' backend/quorum/quorum_dialer.ipp \
  's/ && reply.field("no-appendfsync-on-rewrite") != "yes"//' \
  quorum_test QuorumQuarantine.AServerThatDoesNotSyncWhileItSavesMayForget
mutant 'a server may have forgotten leases if its previous run did not write all to disk' backend/quorum/quorum_nodes.ipp 's/(who.forgets || own.forgets)/who.forgets/' \
  quorum_test QuorumQuarantine.ARestartThatSwitchesSyncingOnMayHaveForgotten
mutant 'a lease is restored where others have requested it' backend/quorum/quorum_renew.ipp '/connection->post(encode_repair/d' \
  quorum_test QuorumGuard.LeaseIsRestoredDespiteWaiter
mutant 'a lease restored at a quarantined server counts at once' backend/quorum/quorum_renew.ipp \
  's/return quarantined ? Ballot::Vote::yes : /return /' \
  quorum_test QuorumBareMajorityLease.LeaseIsRenewedAfterEmptyRestart
mutant 'a stale lease at a quarantined server does not end a renewed one' backend/quorum/quorum_renew.ipp \
  's/ || !quarantined) return/ || true) return/' \
  quorum_test QuorumBareMajorityLease.LeaseIsRenewedAfterRestartWithStaleData
mutant 'a quarantined server does not refuse a release' backend/quorum/quorum_release.ipp \
  's/const bool minority = .*/const bool minority = false;/' \
  quorum_test QuorumBareMajorityLease.LeaseIsReleasedAfterEmptyRestart
mutant 'a quorum reads the fence of a lease that another Client acquired' backend/quorum/quorum_renew.ipp \
  '/co_return co_await adopt(/d' \
  quorum_test_real QuorumGuardOfAnotherClient.GuardOfAnotherClientRestoresLease
mutant 'the first renewal of a quorum reaches all servers' backend/quorum/quorum_renew.ipp \
  's/requests.send_all(encode);/requests.send_all(encode, only(0) | only(1));/' \
  quorum_test QuorumBareMajorityGuard.FirstRenewalRestoresLeaseHeldAtBareMajority
mutant 'a server restarted after the last reply of its previous run' backend/quorum/fan_out.ipp '/nodes.on_alive(/d' \
  quorum_test QuorumWrongUptime.RecentReplyOverridesWrongUptimeAfterRestart
mutant 'URLs without a vote are checked again' backend/quorum/fan_out.ipp '/nodes.recheck_twins(now);/d' \
  quorum_test_real QuorumVotes.TwoUrlsOfOneServerHaveTheirVotesOnceOneOfThemIsCorrected
mutant 'a connection to the former server of a URL has no vote' backend/quorum/quorum_nodes.ipp '/before the votes change/d' \
  quorum_test_real QuorumVotes.AConnectionToTheFormerServerOfAUrlHasNoVote
mutant 'an unreachable URL does not keep another from voting' backend/quorum/quorum_nodes.ipp '/leads_to(nodes_\[node\], {});/d' \
  quorum_test QuorumUrlVotes.UnreachableUrlDisqualifiesNoOther
mutant 'a quarantined server grants nothing' backend/quorum/quorum_acquire.ipp '/out.refusal = servers_.nodes.quarantined(/d' \
  quorum_test QuorumQuarantine.RestartedServerGrantsNothingAndReportsQuarantine

# --- Sentinels ---
mutant 'the sentinel with the highest epoch is trusted' route/sentinel/primary_tracker.ipp 's/ranges::max_element/ranges::min_element/' \
  sentinel_test SentinelFaults.HigherEpochWinsRegardlessOfReplyOrder
mutant 'the first sentinel that replies is not trusted at once' route/sentinel/sentinels.ipp 's/now >= settle_at_/true/' \
  sentinel_test SentinelFaults.NewProcessWaitsForOtherSentinelsAfterFirstReply
mutant 'a replica is not taken for the primary' route/sentinel/sentinel_query.ipp 's/role.items\[0\].text != "master"/false/' \
  sentinel_test SentinelFaults.AReplicaIsNotTakenForThePrimaryThoughSentinelsNameIt
mutant 'calls to a primary that was replaced are abandoned' route/sentinel/sentinels.ipp '/^    if (primary_) primary_->given_up.request_stop();$/d' \
  topology_test Topology/Failover.HungPrimaryIsAbandonedAndNeverUsedAgain/sentinel

# --- Clusters ---
mutant 'a request that follows ASK is sent with ASKING' backend/redis/execute.ipp \
  's/out.asking = execution.asking/execution.asking/' \
  cluster_move_test ClusterSlotMigration.LeaseIsHeldAndReleasedDuringSlotMigration
mutant 'a request follows a redirection' backend/redis/execute.ipp 's/router_.on_redirection(node, .redirection)/\&node/' \
  cluster_move_test ClusterSlotMigration.LeaseIsHeldAndReleasedDuringSlotMigration
mutant 'a withdrawal follows its slot' backend/redis/redis_backend.ipp \
  's/command.behind = request.doubt->connection/command.node = router_->nodes().front()/' \
  cluster_move_test ClusterSlotMigration.UnansweredAcquireIsWithdrawnAtNewSlotOwner

# --- The other kinds, in the simulation ---
script 'kinds: all permits count' lib/totals 's/lease.permits + permits/lease.permits + 1/' simulate single
script 'kinds: the lowest limit binds' lib/commit_grants 's/ and permits <= lease.limit//' simulate single
script 'kinds: a writer waits for readers' lib/commit_grants 's/lease.kind == holder.kind and/holder.limit == 1 or/' simulate single
script 'kinds: a slot has one holder' lib/slots "s/(slot and '0' or '1')/'0'/" simulate single
script "kinds: a slot's fence grows" lib/commit_grants 's/next_fence(fence,/next_fence(0,/' simulate single
script 'kinds: nobody passes a waiter' lib/request_turn 's/enters = (is_next.*) and fits/enters = fits/' simulate single
script 'kinds: a renewal extends the share' lib/extend_share "/must('HSET'/d" simulate single
script "kinds: a job's record expires" record "s/desired, 'PX', retention/desired/" simulate single
mutant 'kinds: names are sorted' lease/guard_kinds.ipp '/ranges::sort(keys)/d' simulate single
mutant 'kinds: a leader stands again' lease/leader.ipp 's/return term.stop_requested() .*/return false;/' simulate single
mutant 'kinds: a period has only its attempts' lease/once_rules.ipp 's/attempt < options.attempts/attempt <= options.attempts/' \
  simulate single
mutant 'kinds: a success ends the period' lease/once_rules.ipp '/return OnceOutcome::succeeded_earlier/d' simulate single

# --- Deadlines, which the simulation compares with the servers' expiries ---
mutant 'a renewal does not count from its reply' plan/renewal_plan.ipp 's/deadline_after(counted_from, term_)/deadline_after(now, term_)/' \
  simulate single
mutant 'a published grant does not count from its arrival' plan/wait_plan.ipp 's/return from;/return now;/' simulate single

# --- Former bugs, which random seeds of the simulation must find ---
mutant 'a cluster node is not trusted for its address' backend/redis/cluster_router.ipp '/error = co_await verify(/d' \
  simulate cluster
mutant 'one host name may stand for all sentinels' route/sentinel/sentinel_query.ipp \
  's/if (std::ranges::count(sentinels, .* == 0)/if (sentinels.empty())/' simulate sentinel
script "a quorum's fence does not come from the client's guess of the time" quorum_acquire 's/ or proposed > now + tolerance//' \
  simulate quorum
mutant 'hand-overs are fast again after an outage' plan/wait_plan.ipp 's/asked_ = outage_ = true/asked_ = true/' simulate single
mutant 'a durable server is not quarantined for loading' backend/quorum/quorum_dialer.ipp 's/if (who.loading)/if (false)/' \
  simulate quorum
mutant 'a reply proves which request it answers' resp/request_id.hpp \
  's/take_digits(rest) != .*(id))/!take_digits(rest))/; s/text) == id;/text).has_value();/; s/return may_answer_script(.*/return true;/' simulate single 3
mutant 'a withdrawal does not carry the text of its script' backend/redis/commands.ipp '/withdraw/s/out.must_run = true/out.by_text = true/' \
  simulate single
mutant 'what cannot be answered in time is not sent' resp/connection.ipp 's/!is_full() && latency_.admits(.*/!is_full();/' simulate single
mutant 'attempts to connect back off' resp/reconnect_backoff.hpp 's/std::max(loop.now(), next_)/loop.now()/' simulate single
mutant 'the health of each server is known separately' backend/redis/redis_backend.hpp 's/return router_->node_for(key);/return {};/' \
  simulate cluster
# The queue's key is deleted and cannot be created again, and the waiter takes that for a missing permission.
requeue="s/local first = is_free .*/local first = call('ZPOPMIN', queue_key)/; /if not is_free and/d; /local is_free/d"
requeue+="; s/^      heartbeats.* = nil$/requeue(waiter, lease.retention, heartbeats)"
requeue+=" if is_caller and call('ZCARD', queue_key) ~= 1 then error({-2, 'ZADD', 'ERR', queue_key}) end/"
script 'a waiter keeps its position while its slot migrates' lib/admit "$requeue" simulate cluster 4
# The connection keeps each acquire with its script's text, and sends that after NOSCRIPT even if its caller has given up.
resend='s/^constexpr std::size_t max_in_flight.*/& std::string texts[4096][16];/'
resend+='; s/^ *request.encode_(encoder);/& auto\& text = texts[state_.id % 4096][(completed_ + in_flight_.size()) % 16] = "";'
resend+=' auto cold = state_; cold.missing_scripts = ~0U; Encoder again{text, cold}; if (encoder.scripts == 1) request.encode_(again);/'
resend+='; s/^ *if (request == nullptr) return;/auto\& text = texts[state_.id % 4096][(completed_ - 1) % 16];'
resend+=' auto again = [\&](Encoder\& out) { out.output += text, out.replies = !text.empty(); };'
resend+=' if (!request \&\& reply.first_word() == "NOSCRIPT") (void)post(again, Deadline::max()); &/'
mutant 'no resend after NOSCRIPT lands behind its own withdrawal' resp/connection.ipp "$resend" simulate single 3
mutant 'a late reply counts on the call loop too' background/renewer_requests.ipp 's/request.adopt, request.late_until}/request.adopt}/' \
  topology_test Topology/FullServer.LateReplyOnTheConnectionOfTheCallsCounts/single
mutant 'a stop ends a slow leave' lease/wait.ipp 's/!stopped && brief > max_leave_after_stop/false/' \
  topology_test SlowLink.StopEndsAWaiterThatIsWithdrawing
mutant "a stop reaches a leader's work" lease/leader.ipp 's/term = state.renewer().stop_source(state.entry)/term/' \
  guards_test Election.StopReachesTheWork/memory

# --- The order of the queue, the options of a guard and the stored state, in the simulation ---
mutant 'a lease without a fence does not count from a repeated SET' backend/redis/redis_queue.ipp \
  's/if (attempt.was_sent) waiter/if (attempt.unacknowledged || !std::holds_alternative<Error>(outcome)) waiter/' simulate single
mutant 'a lease without a fence does not count from its reply' backend/redis/redis_backend.ipp \
  's/counted_from = first_set;/counted_from = router_->lease_time();/' simulate single
script 'a try does not overtake a waiter' acquire "s/and type(waiters) == 'number'/and args[7]/" simulate single
script 'the shortcut for a free lease does not overtake a waiter' acquire "s/'EXISTS', key, queue_key/'EXISTS', key/" simulate single
mutant 'no renewal keeps a guard beyond its max_hold' plan/renewal_plan.ipp \
  's/std::min(deadline_after(counted_from, term_), cap_)/deadline_after(counted_from, term_)/' simulate single
mutant 'the work gets all of its stop_before' plan/renewal_plan.ipp 's/-Millis(stop_before_)/-Millis(stop_before_ \/ 2)/' simulate single
mutant 'a renewal without a reply does not delay the stop signal' background/renewer_requests.ipp \
  's/overdue_at, entry.plan.signal().at}/overdue_at}/; s/if (signal_at <= now) schedule/if (false) schedule/' simulate single 2
script "a result does not overwrite another run's record" record \
  "s/^if record == expected .*/if token == '' and desired ~= '' or record == expected and token == holder then/" simulate single
script 'a stale fence writes no value' fenced_set 's/tonumber(newest) > fence + 0/false/' simulate single
mutant 'a wait does not end early' plan/wait_plan.ipp 's/deadline_after(config_.give_up, -room_)/deadline_after(config_.give_up, -5 * room_)/' \
  simulate single
mutant 'work that was told to stop has no result' lease/once.ipp 's/if (must_stop(\*guard))/if (!guard->held())/' simulate single
mutant "a leader's work is told of a stop" lease/leader.ipp 's/term = state.renewer().stop_source(state.entry)/term/' simulate single
script 'the key outlives each share after a sweep' lib/sweep 's/longest + 1/shortest/' simulate single
script 'shares: a sweep leaves the key as long as the longest' lib/sweep 's/math.max(longest, each.remaining)/each.remaining/' \
  script_rules_test ShareRules.KeyOutlivesEachLiveShareAfterASweep
script 'shares: the key outlives a share that is kept for a waiter' lib/admit '/covering_ttl(waiter.remaining)/d' \
  script_rules_test ShareRules.KeyOutlivesAShareThatIsKeptForAWaiterWhoCannotBeNotified
