# The table of `scripts/mutants --io`: rule, source, change, program and test. Sourced.
# A rule is written as it is when the line is there. The change takes it away.

script() { mutant "$1" "lua/$2.lua" "${@:3}"; }

# --- Acquiring ---
script 'an error of GET is reported and not taken for a free key' lib/shares "s/if is_refusal(owner) then redis.call('GET', key) end/if is_refusal(owner) then return {type = 'none'} end/" \
  scripts_test ScriptRules.ARefusedGetIsNoFreeKey
script 'a lease is busy for another token' queue/acquire 's/^if owner == token then/if owner then/' \
  waiting_test QueueOrder.WaitersAreOrderedByFirstRequest
script 'the last request leaves the queue' queue/acquire "/^if action == 'leave' then leave_queue/d" \
  waiting_test QueueLeave.LastRequestLeavesQueue
script 'the queue entry of a waiter without a subscription names none' lib/join '/then entry, other_form =/d' \
  scripts_test ScriptRules.ReservingWaiterIsQueuedWithoutChannel
script 'a waiter that polls again keeps its position' lib/join "s/'ZADD', queue_key, 'NX', /'ZADD', queue_key, /" \
  waiting_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a waiter whose queue entry was lost gets its old position back' lib/join 's/local arrival_us = waiter.arrival_us/local arrival_us = now_us/' \
  waiting_test QueueOrder.WaiterRegainsPositionAfterQueueDeletion
script 'a waiter is told if the server refuses it a position in the queue' lib/join "s/redis.call('ZADD'/redis.pcall('ZADD'/" \
  waiting_test QueueReserve.UserDeniedEnqueuePollsAndIsNotifiedOnce
script 'a token has one position' lib/join '/if other_score then/d' \
  waiting_test QueueLeave.UnreachableWaiterHasOneEntryAndRemovesItOnLeave
script 'the queue expires' lib/join "s/if is_error(redis.pcall('PEXPIRE', queue_key, ttl_ms))/if false/" \
  waiting_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'nobody gets a position in a queue that cannot expire' lib/join "/redis.pcall('ZREM'/d" \
  scripts_test ScriptRules.WaiterIsNotQueuedIfQueueCannotExpire
script 'a repeated first request is told its old arrival' lib/join '/if added == 0/d' \
  waiting_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a repeated first request keeps its position if the waiter has lost its subscription since' lib/join 's/tonumber(other_score) or now_us/now_us/' \
  waiting_test QueueOrder.RepeatedFirstRequestKeepsPositionWithoutSubscription
script 'a waiter that has waited for one interval writes a heartbeat' lib/join 's/if knows_arrival and needs_heartbeat.*/if false then/' \
  waiting_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a waiter writes no heartbeat before it has waited for one interval' lib/join 's/ and needs_heartbeat(.*) then/ then/' \
  waiting_test QueueDeadWaiters.NewWaiterWritesNoHeartbeat
script 'a waiter whose arrival is in the future writes a heartbeat' lib/join 's/and needs_heartbeat/and arrival_us <= now_us and needs_heartbeat/' \
  waiting_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'heartbeats expire' lib/join '/if not is_error(written)/d' \
  waiting_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'a waiter is told its position' lib/join "s/tonumber(redis.pcall('ZRANK'.*/0/" \
  waiting_test QueueOrder.WaitersAreOrderedByFirstRequest
script 'a waiter is told that its subscription cannot be reached' lib/join "/return 'unsubscribed'/d" \
  waiting_test QueueReserve.WaiterDetectsLostSubscriptionOnNextRequest
script 'a waiter is told if nobody knows whether its subscription can be reached' lib/join "/return 'unknown'/d" \
  waiting_test QueueReserve.UnverifiableSubscriptionIsReportedOnceAndWaitContinues
mutant 'a holder of another library has no name' backend/redis/holders.ipp '/if (!meta.starts_with(value))/d' \
  scripts_test ScriptRules.AHolderOfAnotherLibraryHasNoName
script 'a late request is granted nothing' queue/acquire "/return {'late'/d" \
  waiting_test QueueRequestFaults.RequestReadTooLateNeitherGrantsNorEnqueues
script 'a released token gets nothing' lib/extend '/if meta.is_revoked/d' \
  waiting_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the holder gets its fence again' lib/extend 's/if not meta.granted_us then/if true then/' \
  waiting_test QueueOrder.RequestRacingWithGrantReturnsSameFence
script 'a free lease goes to the first waiter' acquire "s/'EXISTS', key, queue_key/'EXISTS', key/" \
  waiting_test QueueOrder.ATryNeverOvertakesALiveWaiterButHandsItTheFreeLease
script 'the first waiter takes the free lease when it polls' queue/acquire 's/if first and first.token ~= token and/if first and/' \
  waiting_test QueueOrder.FirstWaiterTakesFreeLeaseAndOthersStayQueued
script 'a later waiter that finds the lease free takes a position in the queue' queue/acquire "s/^if action == 'try' or action == 'leave'/if action == 'try' or entries_left < 512/" \
  waiting_test QueueOrder.ALaterWaiterNeverOvertakesButHandsTheFreeLeaseToTheFirst
script 'nobody overtakes waiters that one call of the script did not look at' queue/acquire 's/elseif not gave_up then/else/' \
  waiting_test QueueDeadWaiters.TryAtSkipLimitIsBusyAndNextTryContinues
script 'a waiter behind more dead ones than one call skips asks again at once' lib/busy "s/return {'free'}/return {'newer_format', 1000}/" \
  waiting_test QueueDeadWaiters.WaiterAtSkipLimitRetriesImmediatelyAndAcquires
script 'a waiter that is granted the lease leaves the queue' queue/acquire "/if may_have_entry and/d" \
  waiting_test QueueDeadWaiters.OldWaiterTakingFreeLeaseLeavesNoHeartbeat
script 'an error of SET is reported and not taken for a grant' acquire "s/redis.call('SET', key,/select(2, pcall(redis.call, 'SET', key,/; s/'PX', ttl_ms) then/'PX', ttl_ms)) then/" \
  scripts_test GrantRules.NothingIsGrantedUnlessMetaAndKeyAreWritten
script 'acquire.lua grants nothing to a late request' acquire "/return {'late'/d" \
  scripts_test ScriptRules.UncontendedAcquireLeavesOtherCasesUntouched
script 'the fence of acquire.lua is above the floor' acquire 's/tonumber(fence_floor) + 1, //' \
  scripts_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'the fence of acquire.lua is above the last one' acquire 's/last_fence + 1, /last_fence, /' \
  scripts_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'acquire.lua grants nothing if its fence cannot be stored' acquire "s/^redis.call('SET', meta_key/pcall(redis.call, 'SET', meta_key/" \
  scripts_test GrantRules.NothingIsGrantedUnlessMetaAndKeyAreWritten
script 'a repeated grant never shortens' lib/extend 's/math.max(remaining_ms, ttl_ms)/ttl_ms/' \
  scripts_test ScriptRules.AGrantThatIsRepeatedNeverShortens
script 'a busy reply carries no large value' acquire 's/string.sub(stored_token, 1, MAX_VALUE_IN_REPLY)/stored_token/' \
  scripts_test ScriptRules.BusyReplyCarriesNoLargeValue
script 'acquire.lua does not overwrite a newer meta' acquire "s/return {'unknown_meta', request_id}/last_fence = 0/" \
  scripts_test ScriptRules.UncontendedAcquireLeavesOtherCasesUntouched
script 'an exclusive release leaves a waiter for a share to the other script' queue/release "/is_share_token/d" \
  scripts_test ScriptRules.ExclusiveScriptsLeaveAWaiterForASharePending

# --- Fences ---
script 'the fence of acquire.lua is no lower than the clock' acquire 's/, clock_fence)$/)/' \
  scripts_test ScriptRules.AFenceIsAboveTheLastOneTheFloorAndTheClock
script 'acquire.lua keeps a fence that is ahead of the clock for longer' acquire 's/^if fence > clock_fence/if false/' \
  scripts_test GrantRules.FenceAheadOfClockIsKeptLonger
script 'a release without a fence leaves meta alone' release "s/^if meta_expiry_ms ~= 'keep' then/meta_expiry_ms = tonumber(meta_expiry_ms) or 0 do/" \
  fencing_test SingleServerFenceRetention.LeaseWithoutAFenceLeavesTheLastFenceAlone
script 'a fence is above the last one' lib/meta 's/last_fence + 1, //' \
  scripts_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a fence is no lower than the clock' lib/meta 's/, clock_fence(time_us))/)/' \
  scripts_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a fence is above the floor' lib/meta 's/fence_floor + 1, //' \
  scripts_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a fence ahead of the clock is remembered for longer' lib/meta 's/ + ms_until_fence(grant.fence, now_us)//' \
  scripts_test GrantRules.FenceAheadOfClockIsKeptLonger
script 'a last fence equal to the clock is exceeded' lib/meta 's/last_fence + 1,/last_fence,/' \
  scripts_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a floor equal to the next fence is exceeded' lib/meta 's/fence_floor + 1,/fence_floor,/' \
  scripts_test GrantRules.FenceIsTheLowestAboveLastAndFloorAndNotBelowClock
script 'a free key is taken with NX' acquire "s/token, 'NX', /token, /" \
  scripts_test GrantRules.KeyTakenDuringTheScriptIsNotOverwritten
script 'a release shortens the life of meta' lib/ending "/'PEXPIRE', meta_key, digits(needed_ms/d" \
  fencing_test Servers/FenceRetention.RetentionCountsFromEndOfLease/1
script 'meta outlasts a fence that is ahead of the clock' lib/ending 's/ms_until_fence(meta.fence, now_us)/0/' \
  fencing_test Servers/FenceRetention.FenceOutlastsAClockThatWentBackBeforeABreak/1
script 'release.lua shortens the life of meta' release "/'PEXPIREAT'/d" \
  scripts_test ScriptRules.ReleaseLetsMetaExpireWhenTheHolderSays
script 'only the holder is released by release.lua' release "/return {'taken'/d" \
  scripts_test ScriptRules.ReleaseLetsMetaExpireWhenTheHolderSays
script 'release.lua leaves a lease with waiters alone' release "/return {'waiters'/d" \
  scripts_test ScriptRules.UncontendedReleaseLeavesALeaseWithWaitersUntouched
script 'a new share does not shorten the life of meta' lib/meta '/if min_meta_ttl_ms then/d' \
  leases_virtual_test MetaLifetime.ReaderThatIsJoinedByOneWithAShorterRetention
mutant 'the first renewal after a hand-over extends meta' lease/wait.ipp 's/granted.handed_over ? Deadline::min() : //' \
  leases_virtual_test MetaLifetime.GuardThatWasHandedOverWithAShorterRetention
mutant 'a waiter with a long ttl claims its reservation' backend/redis/redis_queue.ipp 's/ || needs_reservation(waiter.request)//' \
  waiting_virtual_test PausedWaiter.LongTtlIsClaimedAfterAQuickHandOver/server
mutant 'a waiter holds no name behind the one that it waits for' lease/guard_builder.ipp '/^    release_names_out_of_order/d' \
  guards_virtual_test SeveralNames.WaiterHoldsNoNameBehindTheBusyOne/server
mutant 'a wait goes on after a grant that has expired' lease/wait.ipp 's/if (!grant_had_expired || /if (true || /' \
  leases_virtual_test LateLeaseReply.WaitGoesOnAfterItsGrantHasExpiredInAPause
script 'a write compares the token' lib/lease_checks 's/if stored_token ~= token then/if nil then/' \
  data_test GuardedCommands.NothingIsWrittenOnceTheKeyIsGoneOrTaken
script 'a write compares the fence' lib/lease_checks 's/if meta and not /if nil and not /' \
  data_test GuardedCommands.TokenThatReturnsAfterAnotherHolderCannotWrite
script 'a write checks each lease' lib/lease_checks 's/for i = 1, lease_count/for i = 1, math.min(1, lease_count)/' \
  data_test GuardedCommands.EachOfSeveralNamesMustBeHeld
script 'a repeat gets the first outcome' data/write 's/^  if recorded then/  if nil then/' \
  data_test AtMostOnce.RepeatGetsTheSameReplyEvenAfterALaterHolderHasWritten
script 'a write is refused after its deadline' data/write 's/if now_ms > deadline_ms then/if nil then/' \
  data_test WriteDeadline.WriteIsTooOldAfterItsDeadlineAndNeverRunsAgain
script 'a record outlasts the deadline' data/write 's/ + MARGIN_MS)/ + 1)/' \
  data_test AtMostOnce.RecordLastsAMinuteLongerThanOneTtlWithinLimits
script 'a refusal is recorded' data/write 's/local has_room = record_first/local has_room = refusal or record_first/' \
  data_test AtMostOnce.RefusedWriteNeverRunsEvenIfItsTokenReturns
script 'a script that dies halfway leaves a record' data/write 's/local has_room = record_first/local has_room = not refusal or record_first/' \
  data_test AtMostOnce.ScriptThatDiesHalfwayDoesNotLookDone
script 'the outcome of a write is recorded' data/write "/^  redis.pcall('SET', write_record, cmsgpack/d" \
  data_test GuardedCommands.FailedCommandEndsTheScriptAndUndoesNothing
script 'large replies wait for their own connection' data/write '/^if size > max_size then/d' \
  data_test ReadWrite.LargeValuesUseAConnectionOfTheirOwn
script 'a write does not build on a key that has expired' data/write "/return {'expired'/d" \
  data_test ExpiredKey.WriteThatBuildsOnItIsRefusedWhole
script 'a read tells which keys are missing' lib/read '/^if missing then/d' \
  data_test ExpiredKey.OnlyKeysThatWereFoundAndAreUsedCount
script 'a refused contender reads nothing' data/acquire "/^if answer.1. ~= 'granted'/d" \
  data_test Update.IsTwoScriptsAndARefusedOneReadsNothing
script 'an update hands its lease over' lib/release_after_write "s/ and redis.pcall('EXISTS', keys.queue_at.) == 0//" \
  data_virtual_test FarUpdate.WriteSharesTheRoundTripOfAHandOver
script 'an update keeps its min_hold' lib/release_after_write "s/ and min_hold_ms == 'none'//" \
  data_test Update.HonoursTheOptionsOfItsLease
script 'a replica does not answer a read' data/read '/READONLY You/d' \
  data_test ReadWrite.ReadLeavesAFormerPrimary
script 'a read runs no unknown command that may write' lib/command_checks '/flags.readonly/d' \
  data_test ReadWrite.ServerDecidesWhetherAnUnknownCommandOnlyReads
script 'a full server publishes nothing that it cannot record' lib/write_record '/PUBLISH/d' \
  data_test AtMostOnce.FullServerStillRunsWhatFreesMemory
script 'nothing runs if the record cannot be stored' lib/write_record 's/return not refusal or .*/return true/' \
  data_test ReadWrite.MissingPermissionIsFinal
script 'a failure that is not recorded is a refusal' lib/write_record '/reply.err then insist_on_record/d' \
  data_test AtMostOnce.FullServerReportsAFailureOnlyIfItHasRecordedThat
script 'a write checks the number of words first' lib/command_checks '/if not has_arity/d' \
  data_test GuardedCommands.WhatMultiRefusesLeavesNothingBehind
script 'a write finds an unknown command first' lib/command_checks '/unknown command/d' \
  data_test GuardedCommands.WhatMultiRefusesLeavesNothingBehind 2
script 'a write finds a forbidden command first' lib/command_checks '/if not is_allowed/d' \
  data_test GuardedCommands.WhatMultiRefusesLeavesNothingBehind
script 'a write returns no rounded integer' lib/exact_replies '/INEXACT this/d' \
  data_test GuardedCommands.NoIntegerIsRounded
script 'a late break does nothing' common/break "/return {'late'/d" \
  scripts_test ScriptRules.LateBreakDoesNothing
script 'a late break does nothing at a quorum' quorum/break "/return {'late'/d" \
  scripts_test ScriptRules.LateBreakDoesNothing
script 'a full server records a break' lib/ending '/if remaining_ms then redis.pcall/d' \
  scripts_test ScriptRules.QuorumBreakIsRecordedOrFails
script 'a break that cannot be recorded fails' quorum/break '/^if unwritten/d' \
  scripts_test ScriptRules.QuorumBreakIsRecordedOrFails
script 'only a forced break deletes a newer meta' common/break "/return {'newer_format'/d" \
  leases_test BreakFaults.NewerFormatIsShownAndOnlyAForcedBreakClearsIt/0
script 'only a forced break deletes a newer meta at a quorum' quorum/break "/return {'newer_format'/d" \
  leases_test BreakFaults.NewerFormatIsShownAndOnlyAForcedBreakClearsIt/1
script 'a name with a newer meta is not shown as free' common/inspect "/state, remaining_ms = 'held'/d" \
  leases_test BreakFaults.NewerFormatIsShownAndOnlyAForcedBreakClearsIt/0
script 'the last share is released without DEL' lib/vacate "s/redis.pcall('DEL'/redis.call('DEL'/" \
  scripts_test ScriptRules.LastShareIsReportedAsReleasedWithoutDel
script 'a fenced read stores its fence' fenced/get "/'HSET'/d" \
  fencing_virtual_test FencedRead.FormerHolderCannotWriteAfterTheRead/server
script 'a fenced read refuses a stale fence' fenced/get "/'stale'/d" \
  fencing_virtual_test FencedRead.StaleFenceIsAnErrorAndLowersNothing/server
script 'renewals keep meta alive' common/keep_meta "/'PEXPIRE'/d" \
  fencing_test Servers/FenceRetention.LeaseHeldForWeeksShowsItsHolder/1
script 'no fence above 2^53 - 2 is granted' acquire '/if fence > MAX_FENCE/d' \
  scripts_test ScriptRules.AFenceThatCannotGrowIsNotGranted
script 'no fence above 2^53 - 2 is issued' lib/meta '/if fence > MAX_FENCE/d' \
  scripts_test GrantRules.HighestFenceIsGrantedOnce

# --- Renewing ---
script 'a renewal never shortens' renew '/^if remaining_ms >/d' \
  scripts_test ScriptRules.ARenewalNeverShortens
script 'a renewal extends' renew 's/^if remaining_ms > tonumber(ttl_ms)/if true/' \
  scripts_test ScriptRules.ARenewalNeverShortens
script 'a renewal that does not extend writes too' renew "s/then ttl_ms = remaining_ms end/then return {'renewed', request_id} end/" \
  scripts_test ScriptRules.ARenewalAlwaysWrites
script 'an error of PEXPIRE is reported and not taken for a renewal' renew "s/redis.call('PEXPIRE'/redis.pcall('PEXPIRE'/" \
  scripts_test ScriptRules.ARefusedRenewalIsNoRenewal
script 'only the holder renews' renew "/return {'taken'/d" \
  scripts_test ScriptRules.OnlyTheHolderRenews
script 'a refused renewal does not extend the lease of another' renew "s/then return {'taken'/then redis.call('PEXPIRE', key, ttl_ms) return {'taken'/" \
  leases_virtual_test Over/TokenComparison.RenewalDistinguishesGoneFromTaken/Tcp
script 'a refused renewal says whether the lease is gone or taken' renew "/return {'gone'/d" \
  scripts_test ScriptRules.OnlyTheHolderRenews
script 'only the holder adopts' exclusive/adopt "/return {'taken'/d" \
  scripts_test ScriptRules.OnlyTheHolderAdopts
script 'nobody adopts what was released' lib/extend '/if meta.is_revoked/d' \
  scripts_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'an adopter gets a new fence if that of the grant is lost' lib/extend '/if not meta.granted_us/d' \
  scripts_test ScriptRules.AdoptIssuesNewFenceIfOldWasLost
script 'the expiry is written again as it is' exclusive/touch "s/string.format('%.0f', remaining_ms)/1/" \
  scripts_test ScriptRules.TouchingChangesNothing
script 'the expiry is written again only for the holder' exclusive/touch "/return {'not_held'/d" \
  scripts_test ScriptRules.TouchingChangesNothing

# --- Releasing ---
script 'only the holder releases' queue/release "/return 'taken'/d" \
  waiting_test QueueHandOver.ALeaseThatIsNotOursIsNotHandedOver
script 'a release without waiters frees the key' queue/release "/^  redis.call('DEL'/d" \
  waiting_test QueueHandOver.AReleaseWithNobodyWaitingFreesTheKey
script 'a release with waiters does not free the key' queue/release "/if outcome == 'notified'/d" \
  waiting_test QueueHandOver.AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel
script 'a waiter that leaves takes its entry out' shares/release 's/ or pcall(leave_queue, token, entry)/ or true/' \
  waiting_test QueueLeave.LeaveRemovesOnlyTheQueueEntry
script 'a release reports that the next holder could not be notified' queue/release "s/'not_notified' then return 'released_unannounced'/'not_notified' then return 'released'/" \
  scripts_test ScriptRules.ReleaseReportsFailedNotification
script 'a refused release says whether the lease is gone or taken' queue/release "/return 'gone'/d" \
  scripts_test ScriptRules.OnlyTheHolderReleases
script 'a lease that is released early stays for its min_hold' lib/ending 's/if remaining_ms <= 0/if true/' \
  waiting_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the token of a lease that stays for its min_hold is marked' queue/release '/then revoke_token/d' \
  waiting_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the key of a lease that stays for its min_hold expires with the min_hold' lib/ending "/redis.call('PEXPIRE', key/d" \
  waiting_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the min_hold counts from the grant' lib/ending 's/(granted_us or now_us)/now_us/' \
  scripts_test ScriptRules.AMinHoldCountsFromTheGrant
script 'the min_hold counts from now if the grant is forgotten' lib/ending 's/(granted_us or now_us)/(granted_us or 0)/' \
  waiting_test MinHoldQueue.LeaseWithoutMetaKeyLastsAtMostFullMinHold
script 'a second release is told that it was released' queue/release "s/return 'released_before'/return 'released'/" \
  scripts_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'the first waiters are told that a min_hold ends the lease sooner' lib/queue "s/publish(waiter.channel_id, 'ask')/0/" \
  waiting_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'no more than three waiters are told that a min_hold ends the lease sooner' lib/queue '/if woken >= /d' \
  waiting_test MinHoldQueue.EarlyReleaseCostIsIndependentOfQueueLength
script 'only the holder frees' exclusive/free "/return {'taken'/d" \
  scripts_test ScriptRules.OnlyTheHolderFrees
script 'a break does not delete a key that is no lease' common/break "/return {'wrong_size'/d" \
  scripts_test ScriptRules.BreakLeavesNonLeaseKey
script 'a break deletes a foreign value only if it is forced' common/break "/return {'foreign'/d" \
  leases_test Servers/DataKey.OnlyAForcedBreakRemovesAForeignLock/0
script 'quorum: a break deletes a foreign value only if it is forced' quorum/break "/return {'foreign'/d" \
  leases_test Servers/DataKey.OnlyAForcedBreakRemovesAForeignLock/1
script 'a break hands the lease to the first waiter' common/break "s/^pass_on(.*/redis.call('DEL', key)/" \
  waiting_test QueueHandOver.ABrokenLeaseGoesToTheFirstWaiter

# --- Handing over ---
script 'a waiter that no longer polls is skipped' lib/queue 's/waiter.arrival_us . 1000 + waiter.lifetime_ms/math.huge/' \
  waiting_test QueueDeadWaiters.StaleWaiterIsSkipped
script 'waiters whose arrival is in the future are skipped' lib/queue '/if waiter.arrival_us > now_us/d' \
  waiting_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'a waiter with a heartbeat is alive' lib/queue 's/if not alive_until_ms then/if true then/' \
  waiting_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a heartbeat counts until its time' lib/queue 's/if now_us . 1000 > alive_until_ms/& and not waiter.has_heartbeat/' \
  waiting_test QueueDeadWaiters.WaiterThatStoppedPollingIsSkipped
script 'the heartbeat of a waiter that is served is removed' lib/hand_over '/forget_heartbeat/d' \
  scripts_test ScriptRules.ServedWaitersHeartbeatIsRemoved
script 'an entry of the releasing token is dropped' queue/release 's/waiter.token ~= token and //' \
  waiting_test QueueLeave.EntryOfReleasingHolderIsDroppedNotGranted
script 'an unreachable waiter is skipped' lib/queue 's/return subscribers ~= 0/return true/' \
  waiting_test QueueDeadWaiters.UnreachableWaiterIsSkipped
script 'a lease is reserved for a waiter without a subscription for half its lifetime' lib/hand_over '/waiter.ttl_ms = reservation_ms/d' \
  waiting_test QueueReserve.ScriptReservesForWaitersThatItCannotNotify
script 'whoever finds the lease reserved for a waiter is told for how long' lib/hand_over '/pcall(set_ttl/d' \
  scripts_test ScriptRules.UnannouncedTurnReportsItsReservationTime
script 'no fence above 2^53 - 2 is handed over' lib/hand_over 's/if not has_finished or not fence/if not has_finished/' \
  waiting_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'the fence is stored before the key' lib/meta '/^  write_meta(/d' \
  waiting_test QueueHandOver.AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel
script 'a waiter that cannot be served keeps its position' lib/hand_over "/redis.pcall('ZADD'/d" \
  waiting_test QueueReserve.UserDeniedWritesFreesLeaseAndKeepsWaiterOrder
script 'the queue of a waiter that cannot be served expires' lib/hand_over "/'PEXPIRE', queue_key/d" \
  waiting_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'a waiter keeps its position if the server refuses to tell the time' queue/release 's/has_time and first_waiter/first_waiter/' \
  waiting_test QueueReserve.UserDeniedTimeFreesLeaseAndKeepsWaiters
script 'a waiter is told its grant' lib/hand_over 's/if publish(waiter.channel_id, message) then/if true then/' \
  waiting_test QueueHandOver.OnlyGrantedWaiterIsNotifiedWithFenceAndTime
script 'a lease is reserved for a waiter that could not be notified for half its lifetime' lib/hand_over "/redis.call('PEXPIRE', key,/d" \
  waiting_test QueueReserve.ScriptReservesForWaitersThatItCannotNotify
script 'if the server does not count subscribers, the waiter is told to poll' lib/hand_over '/^    publish(/d' \
  waiting_test QueueReserve.UserDeniedSubscriberCountSendsReservationHint
script 'a waiter leaves the queue whether or not its entry names a subscription' lib/queue 's/entry, without_channel(entry))) then/entry)) then/' \
  waiting_test QueueLeave.LeaveRemovesEntryInEitherForm
script 'an error of ZREM is reported when a waiter leaves the queue' lib/queue "/redis.call('ZREM'/d" \
  waiting_test QueueLeave.RejectedLeaveIsNotTreatedAsDone
script 'a waiter that leaves the queue removes its heartbeat' lib/queue "/'HDEL', seen_key, token)/d" \
  waiting_test QueueDeadWaiters.OldWaiterTakingFreeLeaseLeavesNoHeartbeat

# --- Inspecting ---
script 'an inspection of the holders reads no entry of the queue' common/inspect "s/ or scope == 'holders'//" \
  waiting_test QueueCost.AskingForTheLeaderRunsSameCommandsFor2And200Waiters
mutant 'watch_leader asks only for the holder' lease/leader.ipp 's/full_key, InspectScope::holders/full_key, InspectScope::all/' \
  waiting_test QueueCost.AskingForTheLeaderRunsSameCommandsFor2And200Waiters
script 'inspect leaves out a waiter whose heartbeat has run out' common/inspect 's/ or now_ms > alive_until_ms//' \
  waiting_test QueueDeadWaiters.InspectLeavesOutDeadWaitersAndRemovesNone
script 'inspect lists a waiter that has no subscription' common/inspect 's/waiter and is_dead(/waiter and not is_alive(/' \
  waiting_test QueueDeadWaiters.InspectListsWaitersWithoutSubscriptionOrFromTheFuture
script 'inspect hides nobody if it cannot read the heartbeats' common/inspect '/if is_error(heartbeat)/d' \
  waiting_test QueueDeadWaiters.InspectHidesOnlyThoseThatItsUserCanTellAreDead

# --- Shares ---
script 'shares: all permits count' lib/totals 's/totals.permits + permits/totals.permits + 1/' \
  semaphores_test ShareRules.PermitsFitIntoTheLowestLimit
script 'shares: the lowest limit binds' lib/grant_share 's/math.min(limit, totals.limit)/limit/' \
  semaphores_test ShareRules.PermitsFitIntoTheLowestLimit
script 'shares: the holders are of one kind' lib/grant_share 's/kind == totals.kind and //' \
  semaphores_test ShareRules.ReadersAndASemaphoreExcludeEachOther
mutant 'shares: a waiter is told when enough has expired' backend/redis/holders.ipp '/ranges::sort(holders, std::greater/d' \
  semaphores_test ShareRules.PermitsFitIntoTheLowestLimit
script 'shares: a waiter behind a blocked one does not poll' shares/acquire "s/head and head.token or ''/''/" \
  semaphores_test ShareRules.ReadersWaitBehindAWriterAndEnterTogether
script 'shares: no slot is held twice' lib/totals "s/with_digit(block, index, '1')/with_digit(block, index, '0')/" \
  semaphores_test ShareRules.GrantKeepsItsFenceAndSlotWhileOthersComeAndGo
script 'shares: fences grow if meta is lost' lib/grant_share 's/now_us, totals.fence,/now_us, nil,/' \
  semaphores_test ShareRules.GrantKeepsItsFenceAndSlotWhileOthersComeAndGo
script 'shares: meta outlives the longest share' lib/grant_share 's/issue_fence(request, key_ttl_ms/issue_fence(request, request.ttl_ms/' \
  semaphores_test ShareRules.LostMetaIsWrittenAgainForTheLongestShare
script 'shares: the last release shortens the life of meta' lib/vacate 's/expire_meta(expected_in_meta/expire_meta(token/' \
  semaphores_test ShareRules.MetaOutlivesAllHoldersAndThenExpiresWithTheRetention
script 'shares: the last release deletes the key' shares/release_uncontended "/redis.pcall('DEL'/d" \
  semaphores_test ShareRules.MetaOutlivesAllHoldersAndThenExpiresWithTheRetention
script 'shares: each expires on its own' lib/totals 's/if remaining_ms < 0 then/if false then/' \
  semaphores_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a sweep runs only when it is due' lib/totals 's/ms_until_sweep(totals, now_us) < 0/true/' \
  semaphores_test ShareRules.SweepOfManyHoldersWaitsALittle
script 'shares: the key lasts as long as the longest' lib/grant_share '/key_ttl_ms = covering_ttl_ms/d' \
  semaphores_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a renewal revives nothing' lib/extend_share '/if remaining_ms < 0/d' \
  semaphores_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a renewal never shortens' lib/extend_share 's/math.max(remaining_ms, ttl_ms)/ttl_ms/' \
  semaphores_test ShareRules.RenewalExtendsOnlyItsShareAndNeverShortens
script 'shares: a renewal extends the key' lib/extend_share "/redis.call('PEXPIRE'/d" \
  semaphores_test ShareRules.RenewalExtendsOnlyItsShareAndNeverShortens
script 'shares: a key that persists gets the longest expiry' lib/shares '/then remaining_ms = MAX_TTL_MS/d' \
  semaphores_test ShareRules.RenewalExtendsOnlyItsShareAndNeverShortens
script 'shares: a release deletes the share' lib/totals "/redis.call('HDEL'/d" \
  semaphores_test ShareRules.FullServerRenewsAndFreesButGrantsNothing
script 'shares: nobody passes a waiter that does not fit' lib/admit 's/waiter.token) then break end/waiter.token) then result.is_open = true break end/' \
  semaphores_test ShareRules.ReadersWaitBehindAWriterAndEnterTogether
script 'shares: a waiter that does not fit keeps its position' lib/admit 's/waiter.token) then break end/waiter.token) then pop_entry() break end/' \
  semaphores_test ShareRules.ReadersWaitBehindAWriterAndEnterTogether
script 'shares: a waiter that does not fit keeps its heartbeat' lib/admit 's/waiter.token) then break end/waiter.token) then forget_heartbeat(waiter) break end/' \
  semaphores_test ShareRules.BlockedHeadKeepsItsHeartbeatUntilItIsDead
script 'shares: a waiter gets only one' lib/admit "/redis.pcall('HGET', key/d" \
  semaphores_test ShareRules.WaiterWithTwoEntriesGetsOneShare
script 'shares: a withdrawal admits those behind' shares/release "s/pass_on(lease, token, retention_ms, now_us)/'released'/" \
  semaphores_test ShareRules.WaitersBehindALeavingHeadEnterAtOnce
script 'shares: a last request admits those behind' shares/acquire '/^  if head then admit_waiters/d' \
  semaphores_test ShareRules.WaitersBehindALeavingHeadEnterAtOnce
script 'shares: a lost entry keeps its position' shares/acquire 's/admission.is_open or (.*/admission.is_open/' \
  semaphores_test ShareRules.WaiterWhoseEntryWasLostIsStillAheadOfLaterOnes
script 'shares: a full block is passed over' lib/totals '/if first_zero(block) == SLOTS_IN_BLOCK/d' \
  semaphores_test ShareRules.SlotIsTheLowestFreeOneAcrossBlocks
script 'shares: a release returns its permits' lib/totals 's/totals.permits - permits/totals.permits/' \
  semaphores_test ShareRules.ReleaseReturnsItsPermits
script 'shares: a released slot is free again' lib/totals '/if slot then free_slot/d' \
  semaphores_test ShareRules.GrantKeepsItsFenceAndSlotWhileOthersComeAndGo
script 'shares: a limit goes with its last holder' lib/totals '/if totals.at_limit == 0/d' \
  semaphores_test ShareRules.LimitRisesWhenItsLastHolderLeaves
script 'shares: a brief share makes the sweep due sooner' lib/totals 's/ or expiry_ms < totals.sweep_ms//' \
  semaphores_test ShareRules.EachShareExpiresOnItsOwn
script 'shares: a sweep cuts the expiry of the key' lib/totals "/redis.call('PEXPIRE'/d" \
  semaphores_test ShareRules.SweepLetsTheKeyEndWithItsLastShare
script 'shares: an expired share is not released' lib/totals 's/was_held = remaining_ms >= 0/was_held = true/' \
  semaphores_test ShareRules.ExpiredShareIsNeitherReleasedNorCountedTwice
script 'shares: waiters beyond one call are told to ask' lib/admit '/if gave_up and has_granted then/d' \
  semaphores_test ShareRules.WaitersBeyondOneCallAreToldToAsk
script 'shares: many holders are not read for a busy reply' lib/grant_share 's/totals.holders <= MAX_LISTED_SHARES/true/' \
  semaphores_test ShareRules.CommandsDoNotDependOnTheNumberOfHolders
script 'shares: the uncontended script keeps the limit' shares/acquire_uncontended '/if not fits/d' \
  semaphores_test ShareRules.UncontendedScriptKeepsTheRulesOfAdmission
script "shares: a request's own limit binds" lib/grant_share 's/math.min(limit, totals.limit)/totals.limit/' \
  semaphores_test ShareRules.UncontendedScriptKeepsTheRulesOfAdmission
script 'shares: the uncontended script is not for a repeated request' shares/acquire_uncontended 's/if lease.own_share or /if /' \
  semaphores_test ShareRules.UncontendedScriptKeepsTheRulesOfAdmission
script 'shares: a grant extends the key' lib/grant_share "/^  redis.call('PEXPIRE'/d" \
  semaphores_test ShareRules.UncontendedScriptKeepsTheRulesOfAdmission
script 'shares: the uncontended release leaves waiters to the other script' shares/release_uncontended "/return {'waiters'/d" \
  semaphores_test ShareRules.UncontendedReleaseLeavesAShareWithWaitersUntouched
script 'shares: the uncontended script passes no waiter' shares/acquire_uncontended "/'EXISTS'/d" \
  semaphores_test ShareRules.UncontendedScriptKeepsTheRulesOfAdmission
script "shares: another library's hash is not free" lib/shares "s/{type = 'foreign_lock', owner = ''}/{type = 'none'}/" \
  semaphores_test ShareRules.OtherHashesAndSortedSetsAreBusyAndLeftAlone
script 'shares: no other field passes for one' lib/shares 's/is_share and fields/fields/' \
  semaphores_test ShareRules.FenceIsNoToken
script 'shares: only our tokens have one' lib/totals "s/string.find(token, '.', 1, true) == 17/true/" \
  semaphores_test ShareRules.NothingElsePassesForAShare
script 'shares: a break by fence spares other grants' common/break '/meta.fence ~= target_fence/d' \
  semaphores_test ShareRules.BreakEndsOneHolderOrAll

# --- Fenced values ---
script 'an older fence is refused' fenced/set "/return {'stale'/d" \
  scripts_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence
script 'what is no fenced value is left alone' fenced/set "s/redis.call('EXISTS', key) == 1/false/" \
  scripts_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence
script 'a value whose fence is no number is left alone' fenced/set 's/ or not string.match(highest, [^)]*)//' \
  scripts_test ScriptRules.AFencedValueIsReplacedOnlyByANewerFence
script 'a late write does not replace a later one' fenced/set '/if last_sequence > /d' \
  fencing_test WriteOrder.LateWriteDoesNotReplaceThatOfAnotherThreadAndClient
script 'a write that another thread has overtaken is accepted' fenced/set "/if last_sequence > /s/'written'/'stale'/" \
  fencing_test WriteOrder.SimultaneousWritesAreBothAccepted
script 'only writes with the same fence are ordered' fenced/set "s/writer = fence .. ' ' .. /writer = /" \
  fencing_test WriteOrder.LaterWriteWithAFormerFenceDoesNotCountAfterARead
script 'only writes of the same process are ordered' fenced/set "s/ .. ' ' .. writer_id//" \
  fencing_test WriteOrder.ForkedProcessesCanShareAFence
mutant 'a forked child is another writer' backend/write_id.hpp 's/auto& writer = process_wide.*/static Writer writer;/' \
  fencing_test WriteOrder.ForkedProcessesCanShareAFence
mutant 'all threads are one writer' backend/write_id.hpp 's/auto& writer = process_wide.*/thread_local Writer writer;/' \
  fencing_test WriteOrder.LateWriteDoesNotReplaceThatOfAnotherThreadAndClient
mutant "a quorum's writes are numbered" backend/quorum/quorum_backend.ipp 's/ = next_write_id()/{"writer", 1}/' \
  fencing_virtual_test WriteOutage.RetransmittedWriteDoesNotReplaceLaterOnes/quorum

# --- Formats of a later release ---
script 'a newer meta grants nothing' lib/meta "/return nil, 'newer_format'/d" \
  compatibility_test NewerFormat.MetaMakesAFreeNameBusyForEveryKind
script 'a newer meta grants nothing in a quorum' lib/meta 's/local is_newer = .*/local is_newer = false/' \
  compatibility_test NewerFormat.MetaMakesAServerOfAQuorumBusy
script 'a newer waiter is granted nothing' lib/queue "s/is_newer = version ~= '1'/is_newer = false/" \
  compatibility_test NewerFormat.LiveWaiterKeepsItsTurnButIsGrantedNothing
script 'a newer waiter that is dead is dropped' lib/queue 's/if waiter and is_waiting(waiter)/if waiter and (waiter.is_newer or is_waiting(waiter))/' \
  compatibility_test NewerFormat.DeadWaiterHoldsUpNobody
script 'a newer fenced value is not replaced' fenced/set "s/version ~= '1' or //" \
  compatibility_test NewerFormat.FencedValueIsNeitherReadNorReplaced

# --- Quorums ---
script 'quorum: a late request is granted nothing' quorum/acquire "/return {'late'/d" \
  scripts_test QuorumScripts.LateAcquireIsNotGranted
script 'quorum: a released token is granted nothing' quorum/acquire '/^if meta.is_revoked/d' \
  scripts_test QuorumScripts.ReleasedTokenIsNotGranted
script 'quorum: the holder gets its fence again' quorum/acquire '/if meta.granted_us/d' \
  scripts_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: a fence is made of the common time' quorum/acquire 's/(fence_floor), proposed_us)/(fence_floor), now_us)/' \
  scripts_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: a time that is far ahead makes no fence' quorum/acquire 's/ or proposed_us > now_us + TOLERANCE_US//' \
  scripts_test QuorumScripts.AcquireGrantsOneLeaseWithFenceFromCommonTime
script 'quorum: only the holder is raised' quorum/raise "/return {'taken'/d" \
  scripts_test QuorumScripts.FenceIsRaisedOnlyForHolderAndNeverLowered
script 'quorum: no fence is lowered' quorum/raise '/^if old_fence >= fence/d' \
  scripts_test QuorumScripts.FenceIsRaisedOnlyForHolderAndNeverLowered
script 'quorum: a raised fence is kept for longer' quorum/raise 's/remaining_ms + catch_up_ms/remaining_ms/' \
  scripts_test GrantRules.RaisedFenceIsKeptLonger
script 'quorum: a release notifies the waiters' lib/announce 's/channel, subscribers)/channel, 0)/' \
  scripts_test QuorumScripts.NotificationCarriesWaiterCount
script 'quorum: only the holder releases' quorum/release "/return {'taken'/d" \
  scripts_test QuorumScripts.OnlyHolderReleases
script 'quorum: a lost lease is restored' quorum/renew "/redis.call('SET'/d" \
  scripts_test QuorumScripts.RenewalRestoresLostLeaseWithItsFence
script 'quorum: a lease is not restored without a fence' quorum/renew '/^if fence == 0/d' \
  scripts_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored after a release or break' quorum/renew '/^if meta.is_revoked/d' \
  scripts_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored after a newer grant' quorum/renew "/return {'granted_since'/d" \
  scripts_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not restored too late' quorum/renew "/return {'late'/d" \
  scripts_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a break revokes the token' quorum/break 's/= revoke_token(.*/= nil/' \
  scripts_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease

# --- The loop ---
mutant 'a reply that has arrived wins over a timeout' resp/connection.ipp 's/max_reads_per_turn = 32/max_reads_per_turn = 1/' \
  resp_test ConnectionTest.PausedProcessReadsAWholeWindowOfRepliesBeforeTimingOut
mutant 'an earlier timer interrupts the poll' io/loop_driver.ipp 's/ || timers_.next() < poll_until_//' \
  io_test LoopThreads.EarlierTimerInterruptsAnotherThreadsPoll
mutant 'background tasks get a driver when the last caller leaves' io/loop_driver.ipp '/if (has_work()) find_driver();/d' \
  io_test LoopThreads.BackgroundTaskGoesOnAfterTheLastCallerLeft
mutant 'a blocked caller does not keep the loop from others' io/loop_driver.ipp '/) take_over();/d' \
  io_test LoopThreads.BlockedDriverDelaysNoOtherCaller
mutant 'a signal ends only one wait' io/signal.ipp 's/return std::exchange(set_, false);/return set_;/' \
  io_test SignalTest.PostBeforeWaitEndsExactlyOneWait

# --- Connections ---
mutant 'a client certificate is sent with its chain' resp/tls_context.ipp \
  's/use_certificate_chain_file(raw, options.cert_file.c_str()/use_certificate_file(raw, options.cert_file.c_str(), SSL_FILETYPE_PEM/' \
  tls_test Tls.ClientCertificateIsSentWithItsChain
mutant 'a late reply is not matched to a later request' resp/connection.ipp \
  's/^  entry_of(request).request = nullptr;/  in_flight_.pop_front(), ++completed_;/' \
  resp_test ConnectionTest.LateReplyIsNeverMatchedToLaterRequest
mutant 'a late reply completes its abandoned request' resp/connection.ipp \
  's/if (entry.replies > 0)/if (request == nullptr || entry.replies > 0)/' \
  resp_test ConnectionTest.ConnectionSettlesWhenPendingRepliesArrive
mutant 'an unsolicited reply closes the connection' resp/connection.ipp 's/if (is_idle() && !subscriber_)/if (false)/' \
  resp_test ConnectionTest.UnsolicitedReplyMatchesNoRequest
mutant 'an unsolicited reply closes a connection with subscriptions' resp/connection.ipp '/::on_reply/,/^}/{/on_unexpected_reply/d}' \
  resp_test SubscriberLink.ReplyOrConfirmationThatNobodyAskedForClosesTheConnection
mutant 'a confirmation must name its command and channel' resp/connection.ipp 's/return reply.is_error() || due/return true || due/' \
  resp_test SubscriberLink.ConfirmationOfAnotherCommandOrChannelIsNoReply
mutant 'trickling bytes do not extend a timeout' io/loop.ipp \
  's/while (timers_.next() <= /while (descriptors_[0].revents == 0 \&\& timers_.next() <= /' \
  resp_test ConnectionTest.TricklingBytesDoNotExtendTimeout
mutant 'a sample of the server clock counts from before its request' resp/server_clock.hpp 's/{sent, micros/{received, micros/' \
  leases_virtual_test NodeAcquireRules.AcquireCutoffIsNeverBeforeTheDeadline
mutant 'a sent request is in doubt when its connection breaks' resp/connection.ipp \
  's/entry.in_doubt_from <= bytes_sent_ ?/entry.in_doubt_from < bytes_sent_ ?/' \
  resp_test ConnectionTest.AReplyCutAnywhereIsInDoubt
mutant 'a command with an unsent byte was not executed' resp/connection.ipp \
  's/entry.in_doubt_from <= bytes_sent_ ?/true ?/' \
  resp_test ConnectionTest.AnyUnsentByteProvesNonExecution
mutant 'a request is in doubt once its first command was sent' resp/connection.ipp \
  's/std::min(encoder.first_command_end, output_.size())/output_.size()/' \
  resp_test ConnectionTest.ARequestIsInDoubtOnceItsFirstCommandWasSent
mutant 'a caller that gives up does not close a shared connection' resp/connection.ipp \
  's/^  entry_of(request).request = nullptr;/  return close(no_reply(server_, stopped));/' \
  connections_test SharedConnection.CallersGetOwnRepliesAfterOthersGaveUp
mutant 'an abandoned request keeps its connection open' resp/connection.ipp \
  's/^  entry_of(request).request = nullptr;/  if (in_flight_.size() == 1) return close(no_reply(server_, stopped));&/' \
  leases_virtual_test InDoubtAcquireRules.InDoubtAcquireLeavesConnectionOpen
mutant 'unsent output is bounded' resp/connection.ipp 's/ || output_.size() - output_sent_ >= max_output//' \
  resp_test LinkTest.UnsentOutputFillsTheWindow
mutant 'a pushed message is not a reply' resp/connection.ipp 's/if (subscriber_)/if (false)/' \
  resp_test LinkTest.PushedMessageIsNotTakenForAReply

# --- Links ---
mutant 'a stalled connection is replaced' resp/connection.ipp 's/return now >= overdue_at_/return false/' \
  resp_test LinkTest.StalledConnectionIsReplacedAndDrains
mutant 'a connection that gets replies is not stalled' resp/connection.ipp 's/progress_at_ = replied_at_ =/replied_at_ =/' \
  resp_test LinkTest.SlowConnectionIsKeptWhileRepliesCome
mutant 'a replaced connection stays open until its replies have come' resp/link.ipp 's/return each->is_idle();/return true;/' \
  resp_test LinkTest.StalledConnectionIsReplacedAndDrains
mutant 'the number of draining connections is bounded' resp/link_connect.ipp 's/draining_.size() > capacity/false/' \
  resp_test LinkTest.DrainingConnectionsAreBounded
mutant 'a draining connection that a caller waits for is not dropped' resp/link_connect.ipp 's/unused != draining_.end() ? unused : //' \
  resp_test LinkTest.AwaitedConnectionOutlastsManyReplacements
mutant 'requests fail when their connection is dropped' resp/connection.ipp '/::~Connection/,/^}/s/if (is_idle())/if (true)/' \
  resp_test LinkTest.DroppedConnectionLeavesItsRequestsInDoubt
mutant 'the backlog gets a new connection when one breaks' resp/link.ipp '/start_attempt(Deadline::min())/d' \
  resp_test LinkTest.BacklogMovesToANewConnectionWhenOneBreaks
mutant 'a reply makes room for the backlog' resp/connection.ipp '/handler_->on_progress();/d' \
  resp_test LinkTest.BacklogIsServedInOrderWithReleasesFirst
mutant 'releases leave the backlog before acquires' resp/link.ipp \
  's/backlogs_\[static_cast<std::size_t>(priority)\]/backlogs_[0]/' \
  resp_test LinkTest.BacklogIsServedInOrderWithReleasesFirst
mutant 'the backlog is bounded' resp/link.ipp 's/backlog.size == max_backlog/false/' \
  resp_test LinkTest.FullBacklogRefusesAcquiresButNotReleases
mutant 'a request that expired in the backlog is not sent' resp/link.ipp 's/loop().cached_now() < request->time_.deadline/true/' \
  resp_test LinkTest.ReleaseThatExpiredInTheBacklogIsNotSentWhenRoomComes
mutant 'the backoff between connection attempts grows' resp/reconnect_backoff.hpp 's/delay_ \* 3 \/ 2/delay_/' \
  resp_test LinkTest.RequestsShareTheBackoffFromARefusingServer
mutant 'an attempt to connect outlasts its request' resp/link_connect.ipp '/begun + min_connect_timeout/d' \
  resp_test LinkTest.AttemptOutlastsTheRequestThatBeganIt
mutant 'an attempt to connect gets more time after a timeout' resp/link_connect.ipp 's/2 \* may_need/may_need/' \
  connections_virtual_test Reconnect.AttemptGetsMoreTimeUntilItSucceeds

# --- Retries ---
mutant 'an acquire that arrived too late is resent' backend/redis/redis_backend.ipp '/if (late_replies < max_late_replies /d' \
  leases_virtual_test NodeAcquireRules.LateAcquireIsResentOnce
mutant 'the cutoff of a request allows for the error of the server clock' resp/server_clock.hpp 's/sample_->round_trip + //' \
  leases_virtual_test NodeAcquireRules.AcquireCutoffIncludesServerClockUncertainty
mutant 'a request tries at most three connections' backend/redis/execute.ipp 's/connections_tried_ < /connections_tried_ <= /' \
  leases_virtual_test Retry.RenewalTriesThreeConnectionsAtMost
mutant 'a request in doubt is resent only if it is idempotent' backend/redis/execute.ipp \
  '/if (in_doubt && !command_.idempotent)/d' \
  leases_virtual_test Retry.AcquireAndBreakInDoubtAreNotResent
mutant 'a refused retry leaves the first attempt in doubt' backend/redis/execute.ipp '/in_doubt_ = in_doubt_ || in_doubt;/d' \
  leases_virtual_test Retry.RefusedResendLeavesFirstAttemptInDoubt
mutant 'a request is resent after NOSCRIPT' backend/redis/execute.ipp 's/noscript_replies_ <= 2/false/' \
  leases_virtual_test Retry.ScriptTextIsResentIfItsConnectionBreaks
mutant 'a request that gets NOSCRIPT twice sends the text itself' backend/redis/execute.ipp '/out.by_text = noscript/d' \
  leases_virtual_test ForgottenScript.SecondNoscriptIsAnsweredWithTheText

# --- Requests in doubt ---
mutant 'a retry keeps the latest cutoff of its requests' backend/in_doubt_requests.hpp \
  '/void add(/,/^  }/s/std::max(refused_after_, refused_after)/refused_after/' \
  leases_virtual_test InDoubtAcquireRules.RetriedInDoubtAcquireKeepsLatestCutoff
mutant 'a withdrawal that was refused at once keeps its error' backend/redis/execute.ipp '/if (!request.is_pending()) co_return true;/d' \
  backend_test ExecuteTest.RefusedWithdrawalKeepsItsErrorIfTheProcessIsPaused
mutant 'an acquire in doubt is withdrawn behind its request' backend/redis/redis_backend.ipp '/command.behind = request.in_doubt_requests/d' \
  leases_virtual_test InDoubtAcquireRules.InDoubtAcquireIsWithdrawnBehindItsRequest
mutant '"not held" is final only after the cutoff' backend/withdrawal_queue.ipp 's/|| sent >= refused_after ||/|| true ||/' \
  leases_virtual_test InDoubtAcquireRules.AcquireStaysInDoubtUntilServerWouldRefuseIt
mutant 'a withdrawal of several requests is repeated until their cutoff' backend/withdrawal_queue.ipp \
  's/(is_unbounded && found_lease)/found_lease/' \
  backend_test WithdrawalQueueTest.WithdrawalThatMayHaveOvertakenIsRepeatedOnce

# --- Waiting ---
mutant 'a request does not follow another onto a closed connection' resp/link.ipp '/earlier->catch_up();/d' \
  leases_virtual_test NodeWaiterRules.WaiterUsesNewConnectionAfterClose
mutant 'a waiter keeps the latest cutoff of its lost requests' backend/in_doubt_requests.hpp \
  '/if (connection != connection_) unordered_until_ = refused_after_;/d' \
  leases_virtual_test NodeWaiterRules.ReplySettlesOnlyRequestsOfItsOwnConnection
mutant 'a waiter leaves the queue behind its pending request' backend/redis/redis_backend.ipp \
  '/command.behind = request.in_doubt_requests->connection_for_withdrawal();/d' \
  leases_virtual_test NodeWaiterRules.WaiterSendsLeaveBehindPendingRequest
mutant 'a waiter leaves a connection after two timeouts' backend/redis/redis_queue.ipp '/waiter.followed = in_doubt_requests.connection();/d' \
  leases_virtual_test NodeWaiterRules.WaiterFollowsPendingRequestOncePerConnection
mutant 'a grant for another key or waiter is only a hint' backend/redis/queue_entry.hpp '/if (!std::ranges::equal(/s/if (/if (false \&\& /' \
  leases_virtual_test NodeWaiterRules.WaiterTreatsGrantForAnotherWaiterAsHint
mutant 'the channel of a waiter that is still queued is not reused' backend/redis/redis_queue.ipp 's/ && !waiter_.in_queue//' \
  leases_virtual_test NodeWaiterRules.SubscriptionOfDestroyedQueuedWaiterIsNotReused
mutant 'an unused subscription is closed' backend/redis/subscriber.ipp '/expiry_.spawn(expire_idle())/d' \
  waiting_test QueueLeave.UnusedSubscriptionIsClosed
mutant 'a waiter that ends while queued is unsubscribed' backend/redis/subscriber.ipp '/unsubscribe(subscription.channel_, ChannelReuse::forbidden)/d' \
  waiting_virtual_test QueueChannels.UncleanExitKeepsOtherWaitersSubscribed
mutant 'only its own token proves a plain acquire' backend/redis/replies.ipp 's/response.reply.text != token/token.empty()/' \
  fencing_virtual_test Unfenced.FencedAndUnfencedCallersExcludeEachOtherAndHandOver/server
mutant 'SET NX is sent only once, whatever error it gets' backend/redis/redis_queue.ipp 's/if (attempt.was_sent)/if (error_in(outcome) == nullptr)/' \
  fencing_virtual_test UnfencedRetry.DeadlineIsBeforeTheExpiryIfOnlySetSucceeded
mutant 'a SET with an ambiguous error is withdrawn' backend/redis/redis_backend.ipp '/if (reply.is_error()) return classify/d' \
  fencing_virtual_test UnfencedBehindProxy.SetIsWithdrawn
mutant 'a plain acquire reads no large value' backend/redis/commands.ipp 's/"0", last_offset/"0", "9999999"/' \
  fencing_virtual_test UnfencedRequests.LargeValueAtTheKeyDoesNotDisturbOtherCalls
mutant 'an idle shard channel serves only its own name' backend/redis/subscriber.ipp 's/shard_suffix() == shard_suffix/shard_suffix().ends_with(shard_suffix)/' \
  cluster_virtual_test ClusterWaiter.DoesNotTakeTheIdleChannelOfALongerName
mutant 'the WRONGTYPE of Kvrocks is understood' resp/server_errors.ipp '/if (text.starts_with(prefix))/d' \
  compatibility_virtual_test KvrocksErrors.HashOfAnApplicationIsNoLease
mutant 'max_hold is reported as the cause if it ended the lease' background/renewal_entry.hpp '/return LossCause::max_hold;/d' \
  guards_virtual_test LeaseGuards.DeadlineNeverExceedsMaxHold
mutant 'a loss is reported after its grant' background/renewer_step.ipp 's/ && entry.is_announced//' \
  observers_virtual_test SlowObserverAtOneServer.LossWhileItBlocksIsReportedAfterTheGrant
mutant 'a waiter follows its slot at once' backend/redis/subscriber.ipp '/subscription.active_ = false;/d' \
  cluster_virtual_test ClusterSlotMigration.WaiterFollowsItsSlotAtOnce

# --- The Renewer ---
mutant 'the renewals of an ended lease are cancelled' background/renewer.ipp '/entry.renewals.cancel();/d' \
  renewal_test RenewerRules.ReleaseCancelsQueuedRenewal
mutant 'a reply is judged by the time when it is read' background/renewer_requests.ipp \
  '/= can_use_cached_time/s/config_.clock.now()/renewal.counted_from/' \
  renewal_test RenewerRules.ReplyNearDeadlineIsJudgedWhenRead
mutant 'a queued renewal is not sent once its lease is lost' background/renewer_step.ipp '/entry.renewals.cancel();/d' \
  renewal_test RenewerRules.NothingIsRenewedPastItsDeadlineWhileLossesAreSignalled

# --- The end of a guard ---
mutant 'the end of a guard waits for an on_lost that has released it' lease/guard_end.ipp 's/loss_callback->cancel();/if (!name->released) &/' \
  renewal_test Ends/OwnerAndOnLost.OnLostReleasesFirst/destructor1
mutant 'the end of a guard waits for the on_lost of each name' lease/guard_end.ipp 's/loss_callback->cancel();/shared_->cancel();/' \
  renewal_test ReleaseByCallback.WorkMayUseTheGuardMeanwhileAndIsToldOfTheNameThatWasLost
mutant 'the end of a guard waits for the release of a stop callback' lease/guard_end.ipp '/lock_.lock();/d' \
  renewal_test ReleaseByCallback.ReleaseWaitsForThatOfAStopCallback
mutant 'the end of a guard stops the renewals before it waits' lease/guard_end.ipp '/renewer().unregister/d' \
  renewal_test ReleaseByCallback.NothingIsRenewedWhileTheOwnerWaitsForOnLost
mutant 'on_lost is called if only the release shows the loss' lease/guard.ipp \
  '/^  end.call_missed_on_lost();/d; s/^  if (!first.queues_release/end.call_missed_on_lost(); &/' \
  renewal_virtual_test LossAtRelease.DestructorCallsOnLostAfterARestart 3
callbacks() { mutant "$1" background/notifier.ipp "$2" renewal_virtual_test "ManyCallbacks.$3"; }
callbacks 'callbacks that block get further threads' 's/max_calling = limit_if_blocked()/max_calling = calling + 1/' BlockedCallbacksDelayNoOthers
callbacks 'callbacks that return get no further threads' '/^    note_progress();/d' QuickCallbacksShareAFewThreads
callbacks 'the patience grows with the number of callbacks' 's/(calling + 1)/(batch_size)/' CallbacksThatShareAMutexNeedFewThreads
callbacks 'callbacks that wait for a core get no further threads' 's/turns_to_yield = 16/turns_to_yield = 0/' CallbacksThatWaitForACoreGetNoFurtherThreads
callbacks 'threads start without the mutex' 's/^      const auto own = added/const std::scoped_lock held(mutex); &/' RenewalsGoOnWhileThreadsAreSlowToStart
mutant 'a signal that a callback raises is passed on' background/loss_callback.hpp '/const RaisedSignalsPassedOn/d' \
  process_test ThreadSignals.SignalsThatCallbacksRaiseInAReleaseReachSigwait
mutant 'the signal of another process is not passed on' os/thread.ipp 's/return signals & signals_of/return signals | signals_of/' \
  process_test ThreadSignals.SignalOfAnotherProcessKeepsItsSender
mutant 'a signal from before the callback is not passed on' os/thread.ipp 's/ & ~before_//' \
  process_test ThreadSignals.ReleaseLeavesAnEarlierSignalToItsThread
mutant 'the SIGPIPE of a callback is not passed on' os/thread.ipp 's/{SIGTERM, /{SIGPIPE, SIGTERM, /' \
  process_test ThreadSignals.SigpipeOfACallbackIsNotPassedOn
mutant 'a standby logs only its first attempt' base/logger.ipp '/event.attempts > 1/d' \
  leader_virtual_test Election.StandbyLogsOnceThatTheLeaseIsBusy/server
mutant 'a key that never expires is a warning' base/logger.ipp '/Kind::busy && event.error != nullptr/d' \
  leader_virtual_test Election.StandbyWarnsOnceOfAKeyThatNeverExpires/server
mutant 'a wait warns only once of a key that never expires' lease/wait.ipp 's/ || !is_endless(.before)/ || true/' \
  leader_virtual_test Election.StandbyWarnsOnceOfAKeyThatNeverExpires/server
mutant 'a wait warns of a lease that has lost its expiry' lease/wait.ipp 's/return !found.remaining || /return /' \
  leader_virtual_test Election.StandbyWarnsOnceOfALeaseThatHasLostItsExpiry/server
mutant 'the end of a guard comes before the new lease is assigned' lease/guard.ipp 's/^  if (GuardState. const first = first_) {/  if (GuardState* const first = nullptr) {/' \
  renewal_test Ends/OwnerAndOnLost.OwnerEndsFirstWhileOnLostRuns/assignment1

# These show that the checks of the stress test work, even without a sanitizer.
stressed() { mutant "stress: $1" "$2" "$3" stress_test GuardEndStress.OwnersRaceWithCallbacks; }
stressed 'the end of a guard waits for an on_lost that has released it' lease/guard_end.ipp 's/loss_callback->cancel();/if (!name->released) &/'
stressed 'the end of a guard waits for the on_lost of each name' lease/guard_end.ipp 's/loss_callback->cancel();/shared_->cancel();/'
stressed 'the end of a guard comes before the new lease is assigned' lease/guard.ipp \
  's/^  if (GuardState. const first = first_) {/  if (GuardState* const first = nullptr) {/'
stressed 'on_lost has run when the release returns' lease/guard_end.ipp '/loss_callback->lose_at_release/d'
stressed 'on_lost is called only once for several names' lease/guard_builder.ipp 's/if (armed->exchange(false))/if (armed->load())/'
stressed 'a queued release is sent' lease/async_release.ipp 's/co_await name_->lease.send_release(releasing_)/{ReleaseOutcome::released}/'

# --- Signals ---
mutant 'signals: those of faults are not blocked' os/thread.hpp '/for (const int fault/d' \
  process_test ThreadSignals.CrashInOnLostReachesTheProgramsHandler
mutant 'signals: what the starting thread has blocked stays blocked' os/thread.hpp 's/SIG_BLOCK/SIG_SETMASK/' \
  process_test ThreadSignals.WhatTheStartingThreadHasBlockedStaysBlocked

# --- The lease ---
mutant 'a renewal that is answered after the deadline does not count' lease/lease_state.ipp \
  's/on_renewed(number, renewal.counted_from, answered)/on_renewed(number, renewal.counted_from, begun)/' \
  leases_virtual_test LateLeaseReply.LateRenewalReplyDoesNotReviveExpiredLease
mutant 'a renewal that is answered after its own deadline does not count' lease/lease_state.ipp 's/if (answered >= deadline) {/if (false) {/' \
  leases_virtual_test LateLeaseReply.AdoptionReplyAfterDeadlineYieldsNoLease
mutant 'a release that is answered after the deadline is a loss by time' lease/lease_state.ipp \
  's/cause = was_held && now() >= deadline ? LossCause::deadline : released.cause/cause = released.cause/' \
  leases_virtual_test LateLeaseReply.LateReleaseReplyReportsPassedDeadline
mutant 'a request that may be executed after the release is withdrawn' lease/lease_state.ipp \
  's/const bool may_overtake = .*/const bool may_overtake = false;/' \
  leases_virtual_test LateRequest.RequestExecutedAfterReleaseIsWithdrawn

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
  '/State::renew(Millis/,/^}/s/context.in_forked_child() || //' \
  process_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent
mutant 'a child does not release the lease of its parent' lease/lease_state.ipp \
  '/State::begin_release(ReleasedBy/,/^}/s/context.in_forked_child() || //' \
  process_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent

# --- A server that hangs, or is a replica now ---
mutant 'the destructors of many leases wait once for a server that hangs' lease/lease_state.ipp 's/ && releasing.may_defer)/ \&\& false)/' \
  renewal_virtual_test RenewerLifecycle.GuardDestructorsShareOneTimeoutOnHungServer
mutant 'a demoted server is left, also without sentinels' resp/connection.ipp '/::on_demoted/,/^}/s/retired_ = true;//' \
  server_faults_virtual_test ServerByHostname.ClientLeavesServerDemotedToReplica
mutant 'the addresses of replicas are tried last' resp/connect.ipp '/put_failed_addresses_last/d' \
  connections_dns_test ReplicasFirst.OneCallReachesThePrimaryAlsoAfterAFailover
mutant 'a silent address keeps its place' resp/connect.ipp 's/if (!is_connected) continue;/if (!is_connected) note_failed_address({addresses[i], 2}); &/' \
  server_faults_virtual_test NewConnections.PartitionDoesNotPutTheServerBehindAHungAddress
mutant "a silent address's delay does not grow with the attempt" resp/connect.ipp 's/now + std::min(share, .*/now + share;/' \
  server_faults_virtual_test NewConnections.SilentAddressesDoNotFailTheFirstCallAfterAnOutage
mutant 'an attempt at a slow address stays open between its turns' resp/connect.ipp 's/if (!attempt.stream) attempt.stream =/attempt.stream =/' \
  server_faults_virtual_test NewConnections.SlowFirstAddressIsReachedAlthoughItsTurnIsTooShort
mutant 'an address that hangs keeps its place' resp/handshake.ipp 's/closed && answered_ == 0/answered_ == 0/' \
  server_faults_virtual_test NewConnections.AddressThatAcceptsAndHangsKeepsItsPlace
mutant 'an address that has replied keeps its place' resp/handshake.ipp 's/closed && answered_ == 0/closed/' \
  resp_test DialerTest.AddressKeepsItsPlaceIfItRepliesBeforeItCloses
mutant 'an address whose TLS handshake times out keeps its place' resp/connect.ipp 's/if (.*) note_failed_address/note_failed_address/' \
  resp_test DialerTest.AddressKeepsItsPlaceIfTheTlsHandshakeTimesOutOrFails
mutant 'an address that closes in the TLS handshake is tried last' resp/connect.ipp '/note_failed_address/d' \
  resp_test DialerTest.AddressThatClosesInTheTlsHandshakeIsTriedLast
mutant 'an address that closes during the login is tried last' resp/dialer.ipp '/note_failed_address/d' \
  server_faults_virtual_test NewConnections.AddressThatAcceptsAndClosesIsTriedOnlyOnce
mutant 'a server that has worked gets no hint at TLS' resp/dialer.ipp '/has_connected = true/d' \
  server_faults_virtual_test NewConnections.HungServerThatHasWorkedGetsNoHintAtTls
mutant 'a connection that recovers ends the long attempts to connect' resp/link_connect.ipp '/::on_outage_ended/,/^}/s/timed_out_after_ = {};//' \
  server_faults_virtual_test NewConnections.HangThatHasEndedDoesNotLengthenLaterAttempts
mutant 'a successful attempt to connect does not lengthen the next' resp/link_connect.ipp 's/connect_time_ = std::min.*/connect_time_ = elapsed;/' \
  server_faults_virtual_test NewConnections.TimeAtSilentAddressesDoesNotLengthenTheNextAttempt
mutant 'a slow server is given the time that it needed before' resp/link_connect.ipp '/connect_time_ = std::min/d' \
  server_faults_virtual_test NewConnections.SlowServerCostsNoTimeoutOnceItHasBeenReached
mutant 'an address that works again gets its place back' resp/link_connect.ipp '/^  forget_failed_address/d' \
  server_faults_virtual_test NewConnections.AddressThatHasClosedGetsItsPlaceBackWhenItWorksAgain
mutant 'a connection that works again is reported' resp/link_connect.ipp '/std::exchange(has_reported_failure_/d' \
  observers_virtual_test FailingCalls.OldConnectionThatWorksAgainEndsTheStreakOfItsServer
mutant 'a job that waits for its server reports its attempts' lease/once_run.ipp 's/^      if (guard_ == nullptr)$/      if (false)/' \
  observers_virtual_test FailingCalls.JobThatWaitsForTheServerWithoutALimitShowsItsAttempts
mutant 'a failed withdrawal is repeated within a second' backend/withdrawal_queue.ipp 's/(pause, max_pause_after_failure)/(pause, pause)/' \
  server_faults_virtual_test Restart.ReleaseDuringTheOutageFreesTheNameSoonAfterIt
mutant 'a call tries each address of a name once' backend/redis/execute.ipp '/++replicas_tried_;/d' \
  connections_dns_test ReplicasFirst.CallEndsWhenEveryAddressHasRefusedIt

# --- Work that hangs ---
mutant 'an observer that blocks during a wait counts as a hang' lease/wait.ipp '/ start_progress_timer(/d' \
  observers_virtual_test BlockedLog.EarlierNameIsFreedWhileTheCallWaitsForALaterOne
mutant 'a report between two withheld renewals counts' background/renewer_requests.ipp 's/has_expired(report_needed_at)/has_expired(now)/' \
  renewal_virtual_test ProgressAtServer.NoReportIsOverlookedHoweverShortTheTimeout
mutant 'a stop request is reported' background/renewer_step.ipp '/ report_stop_request(entry, now);/d' \
  observers_virtual_test StopRequest.EachTermOfALeaderThatHangsGivesAWarning
mutant 'the end of a turn by max_hold is not reported' background/renewer_step.ipp 's/cause == LossCause::max_hold || //' \
  observers_virtual_test StopRequest.WorkThatTakesTurnsByMaxHoldStaysSilent

# --- Early renewals ---
early() { mutant "early renewals: $1" "$2" "$3" renewal_virtual_test "$4"; }
in_outage=EarlyRenewalInOutage
early 'an interval reaches the plan' lease/guard_state.ipp 's/options.renew_interval/std::nullopt/' \
  EarlyRenewalCost.IntervalOfAThirdOfTheTtlTurnsThemOff
early 'many guards with an interval do not bring each other forward without end' plan/renewal_plan.ipp \
  's/LeaseClock::duration(Millis(interval_)) \/ 20/ttl()/' EarlyRenewalCost.ManyGuardsWithAnIntervalRenewOnceInEach
early 'they keep to the budget' plan/early_renewals.ipp '/budget_.on_sent(now)/d' EarlyRenewalCost.ClientSendsAtMostTwentyASecond
early 'a loss brings others forward' background/renewer_requests.ipp '/early_.on_loss(/d' \
  EarlyRenewal.ThousandsOfGuardsNoticeThatAllLeasesAreGone/server
early 'a loss at one shard brings enough others forward' background/renewer_requests.ipp 's/backend_.server_of(entry.key)/nullptr/' \
  EarlyRenewalAtCluster.GuardsOfOneEmptyShardAreAllFound
early 'work that hangs gets none' background/renewer_requests.ipp '/::send_early(/,/^}/s/entry.progress.has_expired(now)/false/' \
  EarlyRenewal.WorkThatGoesOnAfterAHangNoticesABreak/server
early 'they request no time beyond max_hold' background/renewer_requests.ipp 's/entry.plan.ttl_to_request(now)/entry.plan.ttl()/' \
  EarlyRenewal.KeyIsNotExtendedBeyondMaxHold/server
early 'the observers get the slack from the plan' background/renewer_requests.ipp 's/entry.plan.slack(now)/entry.plan.deadline() - now/' \
  EarlyRenewalWithManualClock.RenewalsBeforeTheEndOfMaxHoldDoNotLookLate
early 'they open no connection while the calls have one' background/renewer_requests.ipp '/^  renewal = co_await renew_on_call_loop/d' \
  EarlyRenewalCost.HealthyServerGetsNoConnectionForThem
early 'they connect if the Client has no connection' background/renewer_requests.ipp '/backend_.connect_early(/d' \
  $in_outage.EmptyServerIsNoticedSoonAfterAnOutageOfAnyLength/server
mutant 'early renewals: they connect over TLS' background/renewer_requests.ipp '/request.is_turn_to_connect = /d' \
  tls_test EarlyRenewalOverTls.GuardConnectsAgainAndSeesTheLoss/server
mutant 'early renewals: their TLS handshakes are spread' backend/redis/node.hpp '/if (!may_connect_early(request, node))/d' \
  tls_test EarlyRenewalAtTlsServer.ClientsConnectOnceAndAtDifferentTimes
early 'a server that is loading is seldom asked' backend/redis/execute.ipp 's/ && !is_resting//' EarlyRenewalAtServer.LoadingServerIsSeldomAsked
early 'a busy Client connects for its calls' backend/redis/redis_backend.ipp '/  acquired_at_ = /d' \
  EarlyRenewalAtServer.BusyClientOpensOnlyTheConnectionOfItsCalls
early 'they connect ever more seldom to a server that refuses' resp/link_connect.ipp '/early_pace_.on_server_reached/d' \
  EarlyRenewalAtServer.ServerThatRefusesTheLoginIsTriedEverMoreSeldom
early "a cluster's node that is loading counts as reached" resp/link_connect.ipp 's/dialer_.logged_in_at() >= begun/error == nullptr/' \
  $in_outage.LoadingServerGetsFewConnections/cluster
early 'a proxy that closes the connection counts as reached' resp/link_connect.ipp 's/ || error->code == Errc::connection_closed//' \
  EarlyRenewalAtServer.ProxyWithoutAServerIsTriedEverMoreSeldom
early 'their failures to connect are not reported' resp/link_connect.ipp 's/error == nullptr || !is_best_effort/true/' \
  EarlyRenewalAtServer.ShortRestartTellsNobody
early 'a renewal ends the backoff for connecting' resp/link_connect.ipp '/early_pace_.on_renewed()/d' \
  EarlyRenewalAtServer.EachOfManyRestartsIsNoticedSoon
early 'a refusal replaces no connection' backend/redis/execute.ipp '/if (command_.is_best_effort) return true;/d' \
  $in_outage.LoadingServerGetsFewConnections/server
early 'a timeout starts no search' backend/redis/execute.ipp 's/is_unreachable(code) && !command_.is_best_effort/is_unreachable(code)/' \
  $in_outage.ShortStallOpensNoConnectionAndTellsNobody/cluster
early 'a timeout does not make the connection count as stalled' backend/redis/execute.ipp \
  's/command.is_best_effort ? command.late_until : cancellation.deadline/cancellation.deadline/' \
  $in_outage.CallKeepsTheConnectionOnWhichAnEarlyRenewalHasTimedOut/server
early 'they do not pile up at a hung server' backend/redis/execute.ipp 's/ && connection->silence() < timeout//' \
  $in_outage.HungServerGetsOnlyAFewOfThem/server
early 'the failover of a hung node is found' backend/redis/redis_backend.ipp '/if (keeps_failing && /d' \
  EarlyRenewalInFailover.ReplicaOfAHungPrimaryLacksTheLease/cluster
early 'the failover of a dead node is found' backend/redis/redis_backend.ipp '/has_started && has_failed_before/d' \
  EarlyRenewalInFailover.ReplicaOfADeadPrimaryLacksTheLease/cluster
early 'their search confirms no map on a new connection' route/cluster/slot_refresher.ipp 's/wants_confirmation && //' \
  EarlyRenewalInFailover.ReplicaOfADeadPrimaryLacksTheLease/cluster
early 'one that no replica has confirmed does not extend the lease' backend/redis/redis_backend.ipp '/renewal.is_unconfirmed = /d' \
  EarlyRenewalInFailover.BreakIsNoticedWhileTheReplicasConfirmNothing/sentinel
early 'the connection of the calls does not postpone a regular renewal' background/renewer_requests.ipp \
  '/used_regular_connection = false/d' EarlyRenewalBehindOneName.FirstRegularRenewalOpensItsOwnConnection
early 'a provisional connection does not postpone a regular renewal' resp/link.hpp 's/ && !current_->state().is_provisional//' \
  EarlyRenewalBehindOneName.RegularRenewalLeavesTheConnectionThatAnEarlyOneHasOpened
early 'a regular renewal replaces a provisional connection' resp/link_connect.ipp '/is_provisional) replace(id)/d' \
  EarlyRenewalBehindOneName.RegularRenewalLeavesTheConnectionThatAnEarlyOneHasOpened
early 'a regular renewal does not wait out a recovering server' backend/redis/execute.ipp \
  's/command_.priority == Link::Priority::renewal || !is_recovering/!is_recovering/' \
  EarlyRenewalBehindOneName.RegularRenewalLeavesAServerThatHasJustBegunToLoad
early 'at a quorum, they postpone no renewal while a server is missing' backend/quorum/quorum_renew.ipp \
  's/servers_.count_links(&Link::has_regular_connection) == servers_.size()/true/' EarlyRenewalAtQuorum.ServerThatComesBackGetsTheLeaseAgain

# --- The lock delay ---
delay() { mutant "lock delay: $1" "$2" "$3" waiting_virtual_test "LockDelay$4"; }
delay 'a waiter remembers the fence' backend/redis/redis_queue.ipp '/waiter.seen_fence = attempt/d' .StandbyStartsOnlyAfterTheLeaderKnowsOfACrash
delay 'several names remember it' lease/guard_builder.ipp '/wait.set_seen_fence/d' .CallForSeveralNamesRemembersTheFenceWhenItStartsAgain
delay 'a closed name has no leader' lua/lib/lock_delay.lua '/revoke_token/d' .ClosedNameKeepsOutNewcomersAndHasNoLeader
delay 'an earlier lease is extended' lua/lib/lock_delay.lua '/extend_key/d' InFailover.ReplicaHasAnEarlierLeaseThatExpiresSoon/sentinel
delay "another library's key is not" lua/lib/lock_delay.lua 's/meta.granted_us and //' .KeyOfAnotherLibraryIsLeftAlone
delay 'earlier shares stay' lua/lib/lock_delay.lua '/totals.holders > 0/d' InFailover.ReplicaHasOnlyTheEarlierShares/sentinel

# --- Frozen waiters ---
frozen() { mutant "frozen waiters: $1" "$2" "$3" waiting_virtual_test "FrozenWaiter.$4"; }
frozen 'a hand-over after a longer hold only reserves the lease' lua/lib/hand_over.lua '/waiter.ttl_ms = math.min(/d' \
  NextWaiterGetsTheLeaseWithinTwoSeconds
frozen 'a reservation is no longer than the ttl' lua/lib/hand_over.lua 's/math.min(waiter.ttl_ms, CLAIM_MS)/CLAIM_MS/' \
  NextWaiterGetsTheLeaseWithinTwoSeconds
frozen 'a reservation is not published as a grant' lua/lib/hand_over.lua 's/^  if is_quick then/  if true then/' LiveWaiterClaimsItsWholeTtl
frozen 'the next waiter learns of a reservation' lua/lib/hand_over.lua '/then wake_first_waiters(1)/d' NextWaiterGetsTheLeaseWithinTwoSeconds
frozen 'the next waiter learns of a reserved share' lua/lib/admit.lua '/then wake_first_waiters(1)/d' NextWaiterGetsTheLeaseWithinTwoSeconds
frozen 'no other waiter is woken' lua/lib/queue.lua 's/(count or 3)/3/' OnlyTheNextWaiterIsWokenAndOnlyAfterALongerHold
frozen 'a quick hand-over reserves nothing' lua/lib/hand_over.lua 's/return math.abs(.*/return false/' \
  OnlyTheNextWaiterIsWokenAndOnlyAfterALongerHold
frozen 'a fence ahead of the clock is not recent' lua/lib/hand_over.lua 's/math.abs//' FenceAheadOfTheClockIsNoSignOfAShortHold
frozen 'a claim is no part of the hold' lua/queue/release.lua "s/== 'brief'/== 'never'/" OneClaimDoesNotMakeTheNextOneNecessary
frozen 'a claim is no part of the hold of a share' lua/shares/release.lua '/lease.is_brief = /d' OneClaimDoesNotMakeTheNextOneNecessary
frozen 'a longer hold after a claim is not brief' backend/redis/commands.ipp 's/max_brief_hold{100}/max_brief_hold{200}/' \
  ReservationFollowsALongerHoldOfAClaimedLease
frozen 'a late release is not brief' lua/lib/hand_over.lua 's/is_brief and 5/is_brief and 1/' ReservationFollowsALongerHoldOfAClaimedLease
frozen 'the hold of the released share counts' lua/lib/admit.lua 's/own_fence or //' HoldOfThePermitThatIsReleasedCounts
frozen 'a waiter learns that it has missed its reservation' lease/wait.ipp 's/plan.on_reservation(at)/plan.on_hint(at)/' \
  WaiterGetsMoreTimeAfterTwoMissedReservations
frozen 'a stop during the claim withdraws it' lease/wait.ipp 's/had_place = .*/had_place = false;/' StopDuringTheClaimIsAnOrdinaryCancellation

# --- Overload and sick connections ---
mutant 'the queueing delay is held to a part of the timeout' resp/admission.hpp '/in_flight >= min_window && delay/d' \
  resp_test SlowServer.WindowFollowsTheTimeout
mutant 'distance is not load' resp/admission.hpp 's/trusts_optimistic(in_flight, left) ?/false ?/' \
  server_faults_virtual_test Topology/DistantServers.BurstIsGranted/quorum
mutant 'the distance is measured anew' resp/admission.hpp 's/is_first || has_expired/is_first/' \
  server_faults_virtual_test Topology/DistantServers.BurstIsGrantedAfterTheRoundTripHasGrown/quorum
mutant 'a slow request for the slots goes on' route/cluster/slot_refresher.ipp 's/min_request_time{900}/min_request_time{0}/' \
  connections_virtual_test SlowNetwork.FirstTryAtADistantClusterNeedsOnlyOneSeed
mutant 'exit waits for the releases of static destructors' background/exit_delay.ipp '/delays.needs_handler = true/d' \
  process_virtual_test ExitTime.ReleaseThatAStaticDestructorQueuesIsAwaitedToo
mutant 'a fast reply does not undo what slow ones have shown' resp/admission.hpp '/if (depth > min_window) remember_work/d' \
  server_faults_virtual_test Topology/OverloadFromTheStart.NewClientSoonGetsMostOfTheCapacity/cluster
mutant 'the distance is trusted step by step' resp/admission.hpp 's/max_growth = 4/max_growth = 400/' \
  server_faults_virtual_test Topology/OverloadFromTheStart.NewClientSoonGetsMostOfTheCapacity/quorum
mutant 'a request that cannot wait for the next step is sent' resp/admission.hpp 's/ || left < 2 \* distance_//' \
  server_faults_virtual_test Topology/DistantServers.BurstWithAShortTtlIsGranted/quorum
mutant 'under overload the newest request goes first' resp/admission.hpp 's/waiting.back()/waiting.front()/g' \
  resp_test SlowServer.NewestGoesFirstWhenTheOldestIsTooLate
mutant 'a quorum admits a call as a whole' backend/quorum/quorum_admission.ipp 's/if (waiting_.empty() && .* == nullptr)/if (true)/' \
  server_faults_virtual_test OverloadedQuorum.ServersOfUnequalSpeedWorkOnTheSameCalls
mutant 'one text serves all requests that got NOSCRIPT' resp/connection.ipp 's/ & ~texts_in_flight_//' \
  leases_virtual_test ForgottenScript.TextInFlightServesALaterNoscript
mutant 'a withdrawal waits for a server that has stalled' background/withdrawals.ipp 's/= withdrawal.expires_by}/= Deadline::min()}/' \
  server_faults_virtual_test Topology/Overload.UnansweredAcquireCostsOneWithdrawal/single
mutant 'few withdrawals are in flight' backend/withdrawal_queue.ipp 's/1 : max_in_flight/1 : max_size/' \
  backend_test WithdrawalQueueTest.WithdrawalCostsOneRequestAndFewAreInFlight
mutant 'the queue of withdrawals is bounded' backend/withdrawal_queue.ipp 's/waiting_.size() >= max_size/false/' \
  backend_test WithdrawalQueueTest.FullQueueGivesUpNewWithdrawalsAndReportsThem
mutant 'queued releases take turns' background/dispatcher.ipp 's/window_.size > max_releases/false/' \
  guards_virtual_test QueuedReleaseFarAway.ThousandsAtOnceDoNotTimeOutBehindEachOther
mutant 'withdrawals that fail are repeated one at a time' backend/withdrawal_queue.ipp 's/is_throttled = .*/is_throttled = false;/' \
  backend_test WithdrawalQueueTest.RetriesGoOneAtATimeUntilOneSucceeds
mutant 'a withdrawal that may have overtaken is not final' backend/withdrawal_queue.ipp 's/sent >= refused_after/true/' \
  backend_test WithdrawalQueueTest.WithdrawalThatMayHaveOvertakenIsRepeatedOnce
mutant 'a renewal that finds no connection uses that of the calls' background/renewer_requests.ipp '/entry.use_call_loop = true/d' \
  connections_virtual_test Topology/FullServer.GuardIsRenewedOverTheConnectionOfTheCalls/single
mutant 'a connection that refuses requests is replaced' resp/link_connect.ipp '/is_outdated_ = true/d' \
  connections_virtual_test Balancer.GuardFindsTheNewPrimary
mutant 'a silent subscriber connection is replaced' backend/redis/subscriber.ipp '/!link_.is_usable()) disconnect/d' \
  connections_virtual_test SilentSubscriber.IsReplacedForTheOtherWaitersToo
mutant "a quorum's release is repeated after an unanswered renewal" backend/quorum/quorum_renew.ipp 's/if (servers != 0)/if (false)/' \
  connections_virtual_test QuorumRepair.RepairThatIsDelayedPastTheReleaseIsUndone

# --- Replica acknowledgements ---
mutant 'a renewal counts once enough replicas have it' backend/redis/redis_backend.ipp \
  's/if (config_.acks > 0 && renewal/if (false \&\& renewal/' \
  failover_virtual_test Acks.ARenewalThatNoReplicaHasDoesNotMoveTheDeadline
mutant 'a redirection after the grant is a transient error' backend/redis/ack_group.ipp 's/if (word == "MOVED".*/if (false) {/' \
  failover_virtual_test ReplicaAckRules.AckedRenewalIsNotReadyIfNodeIsReplaced
mutant 'a grant whose WAIT fails is too_few_acks' backend/redis/redis_queue.ipp '/if (!error->is_final() /d' \
  failover_virtual_test ReplicaAckRules.AcquireIsNotRetriedWithReleasedToken
mutant 'an acknowledgement counts only from a server that has the lease' backend/redis/ack_group.ipp \
  's/!matches(reply, "touched", remaining_ms) ||/(!matches(reply, "touched", remaining_ms) \&\& false) || false \&\&/' \
  failover_virtual_test ReplicaAckRules.AckedRenewalFailsWithoutFullTtl

# --- Quorum ---
mutant 'a renewal restores no key at a server that has confirmed the lease' backend/quorum/quorum_renew.ipp \
  's/(grant.confirmed & only(server)) == 0/true/' \
  quorum_virtual_test QuorumLateRenewal.ReleasedLeaseStaysFreeAfterTheReleaseOfAFormerHolder
mutant 'a renewal restores the key at a quarantined server' backend/quorum/quorum_renew.ipp 's/ || nodes_.quarantined(server, now)//' \
  quorum_virtual_test QuorumBareMajorityLease.LeaseIsRenewedAfterEmptyRestart
script 'quorum: a server names its higher fence even if it may not restore the lease' quorum/renew \
  's/^if meta.fence > fence then/if meta.fence > fence and now_us <= tonumber(not_after_us) then/' \
  quorum_virtual_test QuorumRepairByHand.OneRenewalRestoresTheKeyAfterARivalsGrant
mutant 'a server that lacks the key no longer counts as confirmed' backend/quorum/quorum_renew.ipp \
  's/if (!Ballot::is_failure(vote))/if (vote == Ballot::Vote::yes)/' \
  quorum_virtual_test QuorumWithMinorityDown.KeyThatOneServerHasLostIsRestored/3
mutant 'a server whose reply is not read no longer counts as confirmed' backend/quorum/quorum_grants.ipp 's/confirmed = servers;/confirmed |= servers;/' \
  quorum_virtual_test QuorumLateRenewal.KeyIsRestoredAtAServerWhoseRepliesAreLost
mutant 'a second request restores a key that a confirmed server has lost' backend/quorum/quorum_renew.ipp \
  's/std::max(fence, to_fence(other_fence))/to_fence(other_fence)/' \
  quorum_virtual_test QuorumRepairByHand.OneRenewalRestoresTheKeyAtAnyServer
mutant 'a release is not repeated for a renewal that restores nothing' backend/quorum/quorum_renew.ipp 's/ & restoring_//' \
  quorum_virtual_test QuorumLateRenewal.ReleaseIsNotRepeatedForARenewalThatCannotRestoreTheKey
mutant 'the last repeat of a release revokes no token' backend/quorum/quorum_release.ipp 's/if (!earlier.empty() && /&false \&\& /' \
  quorum_virtual_test QuorumLateRenewal.RepeatedReleaseOfTheHolderBeforeLetsNoRepairThrough
mutant 'a late refusal withdraws nothing after a later renewal' backend/quorum/quorum_renew.ipp 's/ && !superseded//' \
  quorum_virtual_test QuorumRenewalLateRefusal.LateRefusalWithdrawsNothingAfterLaterRenewal
mutant 'a late refusal withdraws the lease from the minority' backend/quorum/quorum_renew.ipp \
  's/ && grants_.may_be_renewed_after(.*)//' \
  quorum_virtual_test QuorumRenewalLateRefusal.LateRefusalWithdrawsLeaseFromMinority
mutant 'a lease is restored where others have requested it' backend/quorum/quorum_renew.ipp '/connection->post(encode_repair/d' \
  quorum_virtual_test QuorumGuard.LeaseIsRestoredDespiteWaiter
mutant 'a lease restored at a quarantined server counts at once' backend/quorum/quorum_renew.ipp \
  's/return quarantined ? Ballot::Vote::yes : /return /' \
  quorum_virtual_test QuorumBareMajorityLease.LeaseIsRenewedAfterEmptyRestart
mutant 'a stale lease at a quarantined server does not end a renewed one' backend/quorum/quorum_renew.ipp \
  's/ || !quarantined) return/ || true) return/' \
  quorum_virtual_test QuorumBareMajorityLease.LeaseIsRenewedAfterRestartWithStaleData
mutant 'a quarantined server does not refuse a release' backend/quorum/quorum_release.ipp \
  's/const bool minority = .*/const bool minority = false;/' \
  quorum_virtual_test QuorumBareMajorityLease.LeaseIsReleasedAfterEmptyRestart
mutant 'a hung server does not delay the retry of a release at another' backend/quorum/quorum_release.ipp '/^    queue_retries(/d' \
  quorum_virtual_test QuorumReleaseRetry.HungServerDoesNotDelayTheRetryAtAnother
mutant 'a quorum retries a release that may have overtaken a renewal' backend/quorum/quorum_release.ipp '/if (may_have_overtaken(/d' \
  quorum_virtual_test QuorumReleaseRetry.KeyThatARenewalRestoresJustAfterTheReleaseIsRemovedAtOnce
mutant 'a quorum repeats a release once no earlier request can arrive' backend/quorum/quorum_release.ipp '/if (may_overtake)/d' \
  quorum_virtual_test QuorumSplit.AcquireThatArrivesAfterItsReleaseIsReleasedAgain
mutant 'a quorum reads the fence of a lease that another Client acquired' backend/quorum/quorum_renew.ipp \
  '/co_return co_await adopt(/d' \
  quorum_test QuorumGuardOfAnotherClient.GuardOfAnotherClientRestoresLease
mutant 'the first renewal of a quorum reaches all servers' backend/quorum/quorum_renew.ipp \
  's/requests.send_all(encode);/requests.send_all(encode, only(0) | only(1));/' \
  quorum_virtual_test QuorumBareMajorityGuard.FirstRenewalRestoresLeaseHeldAtBareMajority
mutant 'a server restarted after the last reply of its previous run' backend/quorum/fan_out.ipp '/nodes.on_alive(/d' \
  quorum_virtual_test QuorumWrongUptime.RecentReplyOverridesWrongUptimeAfterRestart
mutant 'URLs without a vote are checked again' backend/quorum/fan_out.ipp '/nodes.recheck_duplicates(now);/d' \
  quorum_test QuorumVotes.TwoUrlsOfOneServerHaveTheirVotesOnceOneOfThemIsCorrected
mutant 'a connection to the former server of a URL has no vote' backend/quorum/quorum_nodes.ipp '/if (node.run_id != run_id)/d' \
  quorum_test QuorumVotes.AConnectionToTheFormerServerOfAUrlHasNoVote
mutant 'an unreachable URL does not keep another from voting' backend/quorum/quorum_nodes.ipp '/set_run_id(nodes_\[node\], {});/d' \
  quorum_virtual_test QuorumUrlVotes.UnreachableUrlDisqualifiesNoOther
mutant 'a quarantined server grants nothing' backend/quorum/quorum_acquire.ipp '/out.refusal = servers_.nodes.quarantined(/d' \
  quorum_virtual_test QuorumQuarantine.RestartedServerGrantsNothingAndReportsQuarantine

# --- Sentinels ---
mutant 'the sentinel with the highest epoch is trusted' route/sentinel/primary_tracker.ipp 's/ranges::max_element/ranges::min_element/' \
  sentinel_virtual_test SentinelFaults.HigherEpochWinsRegardlessOfReplyOrder
mutant 'the first sentinel that replies is not trusted at once' route/sentinel/sentinels.ipp 's/now >= discovery_ends_/true/' \
  sentinel_virtual_test SentinelFaults.NewProcessWaitsForOtherSentinelsAfterFirstReply
mutant 'a replica is not taken for the primary' route/sentinel/sentinel_query.ipp 's/role.items\[0\].text != "master"/false/' \
  sentinel_virtual_test SentinelFaults.AReplicaIsNotTakenForThePrimaryThoughSentinelsNameIt
mutant 'calls to a primary that was replaced are abandoned' route/sentinel/sentinels.ipp '/^    if (primary_) give_up_primary();$/d' \
  failover_virtual_test Topology/Failover.HungPrimaryIsAbandonedAndNeverUsedAgain/sentinel
script 'BLESS is not replicated' lib/bless '/REPL_NONE/d' \
  failover_test Acks.ReplicaThatLacksBlessGetsTheGrant

# --- Clusters ---
mutant 'a request that follows ASK is sent with ASKING' backend/redis/execute.ipp \
  '/out.asking = execution.asking;/d' \
  cluster_virtual_test ClusterSlotMigration.LeaseIsHeldAndReleasedDuringSlotMigration
mutant 'a request follows a redirection' backend/redis/execute.ipp 's/router_.on_redirection(node, .redirection)/\&node/' \
  cluster_virtual_test ClusterSlotMigration.LeaseIsHeldAndReleasedDuringSlotMigration
mutant 'a withdrawal follows its slot' backend/redis/redis_backend.ipp \
  's/command.behind = request.in_doubt_requests->connection_for_withdrawal()/command.node = router_->nodes().front()/' \
  cluster_virtual_test ClusterSlotMigration.UnansweredAcquireIsWithdrawnAtNewSlotOwner
mutant 'replaced nodes: a node that redirects to itself gets a new connection' backend/redis/replaced_node.ipp \
  's/if (redirects_to_itself || /if (/' \
  cluster_virtual_test ReplacedNodes.NoCallFailsAndTheGuardIsRenewed
mutant 'replaced nodes: a node that redirects to another keeps its connection' backend/redis/replaced_node.ipp \
  's/ && is_same_host//' \
  cluster_virtual_test ReplacedNodes.RedirectionToAnotherNodeReplacesNoConnection
mutant 'replaced nodes: the connection for WAIT follows' backend/redis/ack_group.ipp \
  '/look_for_successor(/d' \
  cluster_virtual_test ReplacedNodes.ConnectionForAcksFollows
mutant 'replaced nodes: a node that answers CLUSTERDOWN gets a new connection' backend/redis/replaced_node.ipp \
  's/ || (is_down && is_old)//' \
  cluster_virtual_test ReplacedNodes.GuardIsRenewedAfterTheFormerNodeHasLeft
mutant 'replaced nodes: CLUSTERDOWN does not replace a young connection' backend/redis/replaced_node.ipp \
  's/ && is_old//' \
  cluster_virtual_test ReplacedNodes.ClusterThatIsDownGetsFewConnectionsForRenewals
mutant 'replaced nodes: the subscriber follows' backend/redis/subscriber.ipp \
  '/look_for_successor(/d' \
  cluster_virtual_test ReplacedNodes.WaiterSubscribesAtTheSuccessor
mutant 'replaced nodes: new node IDs are learned' backend/redis/cluster_router.ipp \
  '/has_unknown_primary(/d' \
  cluster_virtual_test ReplacedNodes.NewNodeIdsAreLearned
mutant 'replaced nodes: known node IDs cause no refresh' route/cluster/cluster_topology.ipp \
  's/ && !map_.nodes.contains(range.primary_id)//' \
  cluster_virtual_test ReplacedNodes.RedirectionToAnotherNodeReplacesNoConnection
mutant 'replaced nodes: silent nodes that the URL outvotes get only one more pass' route/cluster/slot_refresher.ipp \
  's/has_rival = !first_map/has_rival = false/' \
  cluster_virtual_test UnknownSuccessors.AreUsedSoonIfAllKnownNodesAreSilent
mutant 'replaced nodes: the last pass has the longest timeout' route/cluster/slot_refresher.ipp \
  '/ timeout = max_timeout();/d' \
  cluster_virtual_test UnknownSuccessors.AreNotUsedWhileASlowKnownNodeAnswers
mutant 'replaced nodes: idle connections are tried before the cluster is given up' route/cluster/slot_refresher.ipp \
  '/uses_new_connections_ && was_slow/d' \
  cluster_virtual_test UnknownSuccessors.AreNotUsedWhileAnIdleConnectionWorks
mutant 'replaced nodes: idle connections are tried although the name changes late' route/cluster/slot_refresher.ipp \
  's/if (connection == nullptr) co_return;/co_return;/' \
  cluster_virtual_test UnknownSuccessors.AreNotUsedIfTheNameChangesLateInASearch
mutant 'replaced nodes: known nodes get one more pass although the name changes late' route/cluster/slot_refresher.ipp \
  's/= has_rival || /= /' \
  cluster_virtual_test UnknownSuccessors.AreNotUsedIfAKnownNodeReturnsLateInASearch
mutant 'replaced nodes: an idle connection may send a large map' route/cluster/slot_query.ipp \
  '/raise_size_limits/d' \
  cluster_virtual_test UnknownSuccessors.AreNotUsedWhileAnIdleConnectionSendsALargeMap
mutant 'replaced nodes: a node that has joined another cluster does not keep ours' route/cluster/cluster_topology.ipp \
  's/if (map_.nodes.empty() || same_cluster(map_, map))/if (true)/' \
  cluster_virtual_test UnknownSuccessors.AreUsedAlthoughAnOpenConnectionLeadsToAThirdCluster
mutant 'replaced nodes: the map of a former node introduces its successors' route/cluster/slot_refresher.ipp \
  '/on_result(attempt, .std::move(map));/d' \
  cluster_virtual_test UnknownSuccessors.AreFoundThroughAFormerNodeIfTheUrlLeadsNowhere
mutant 'replaced nodes: a node whose address has a successor does not keep the cluster' route/cluster/slot_refresher.ipp \
  's/ && was_slow//' \
  cluster_virtual_test UnknownSuccessors.AreUsedAlthoughAReplacedNodeKeepsItsConnection
mutant 'replaced nodes: the connection to a node that has left is given up' route/cluster/map_connections.ipp \
  '/connection->retire();/d' \
  cluster_virtual_test ReplacedNodes.IdleConnectionToANodeThatHasLeftIsGivenUp

# --- Connections in an outage ---
mutant 'storms: a sentinel is asked on the open connection' route/sentinel/sentinels.ipp \
  's/home_.now() >= replace_at ||/true ||/' \
  server_faults_virtual_test Storm/FailedPrimary.IsDead/Sentinel
mutant 'storms: so is a sentinel behind one address' route/sentinel/sentinels.ipp \
  's/return !has_accepted_ && /return /' \
  server_faults_virtual_test Storm/FailedPrimary.IsDead/SentinelsBehindOneAddress
mutant 'storms: an outdated sentinel is left' route/sentinel/sentinels.ipp \
  '/if (!has_majority()) replace_at/d' \
  server_faults_virtual_test OpenSentinelConnection.IsLeftIfItsSentinelIsOutdated
mutant 'storms: one open connection confirms no new server' route/sentinel/sentinels.ipp \
  's/return !has_accepted_ && /return false \&\& /' \
  sentinel_test SentinelPrimaryAddress.AddressReusedAfterMissedFailoverGrantsNothing
mutant 'storms: the slot map is read on an open connection' route/cluster/slot_refresher.ipp \
  '/if (!uses_new_connections_) co_await/d' \
  server_faults_virtual_test Storm/FailedPrimary.IsSilent/Cluster
mutant 'storms: a connection for the slot map is kept' route/cluster/map_connections.ipp \
  '/^    keep(attempt/d' \
  server_faults_virtual_test Storm/FailedPrimary.IsDead/ClusterOfOneShard
mutant 'storms: connected nodes are asked first' route/cluster/slot_refresher.ipp \
  '/put_connected_first/d' \
  server_faults_virtual_test Storm/FailedPrimary.IsDead/OneShardOfMany
mutant 'storms: few connections for the slot map are kept' route/cluster/map_connections.ipp \
  '/kept_.erase(kept_.begin())/d' \
  server_faults_virtual_test SlotMapConnections.AtMostFourAreKeptDuringAnOutage
mutant 'storms: connected nodes take turns' route/cluster/map_connections.ipp \
  '/turn_ = (turn_/d' \
  server_faults_virtual_test SlotMapConnections.NodeWithAnOutdatedMapDoesNotDelayAFailover
mutant 'storms: the owners of slots are asked before all other nodes' route/cluster/slot_refresher.ipp \
  's/^  Search search/if (wants_new_connections_) std::swap(nodes[0], nodes[sources.owner_count]); &/' \
  server_faults_virtual_test SlotMapConnections.FormerPrimaryIsNotBelievedWhileTheOwnersReply
mutant 'storms: further nodes are asked after CLUSTERDOWN' route/cluster/slot_refresher.ipp \
  '/connections_.on_cluster_down/d' \
  server_faults_virtual_test SlotMapConnections.FailoverIsFoundIfAllNodesInUseAreInTheMinority
mutant 'storms: the slot map is confirmed on a new connection' route/cluster/slot_refresher.ipp \
  '/confirmation_.spawn/d' \
  server_faults_virtual_test RefusingServer.SecondOfClusterDownReplacesNoConnection
mutant 'storms: failed connections do not lengthen a refresh' backend/redis/cluster_router.ipp \
  's/const UntilReplaced attempt/refresher_.allow(cancellation); &/' \
  server_faults_virtual_test ClusterAtNewAddresses.IsFoundSoonAfterALongOutage
mutant 'storms: a short refusal is waited out' backend/redis/execute.ipp \
  's/return !has_lasted;/return false;/' \
  server_faults_virtual_test RefusingServer.SecondOfClusterDownReplacesNoConnection
mutant 'storms: Clients wait out a refusal for different times' resp/replacement_pace.hpp \
  's/ + loop.random_below(min_refusal)//' \
  server_faults_virtual_test RefusingServer.ClientsReplaceTheirConnectionsAtDifferentTimes
mutant 'storms: a slow handshake may finish' resp/slow_handshake.hpp \
  's/std::max(attempt.deadline, until + linger(progress, attempt))/attempt.deadline/' \
  tls_test SlowHandshake.FinishesAfterItsCallHasTimedOut
mutant 'storms: no handshake starts beside a slow one' resp/link_connect.ipp \
  '/dialer_.is_shaking_hands()) return;/d' \
  tls_test SlowHandshake.FinishesAfterItsCallHasTimedOut
mutant 'storms: a slow handshake is not repeated soon' resp/link_connect.ipp \
  's/while (is_replacement_paused())/while (false)/' \
  tls_test SlowHandshake.IsRepeatedOnlyAfterSomeSecondsIfItsConnectionFallsSilent
mutant 'storms: the pause after a slow handshake is short' resp/replacement_pace.hpp \
  's/handshake_patience(server, {})/handshake_patience(server, 2 * queued)/' \
  tls_test SlowHandshake.IsRepeatedOnlyAfterSomeSecondsIfItsConnectionFallsSilent
mutant 'storms: the pause after a slow handshake ends with its connection' resp/link_connect.ipp \
  's/return current_ && !current_->is_retired() && loop/return loop/' \
  tls_test SlowHandshake.FinishesAfterItsCallHasTimedOut
mutant 'storms: a timeout in a slow handshake names the primary' resp/link.ipp \
  's/dialer_.is_shaking_hands() ? dialer_.dialed() : //' \
  tls_test SlowHandshake.TimeoutNamesTheHungPrimaryInsteadOfTheSentinels
mutant 'storms: a timeout in a slow handshake asks about the port of the sentinels' route/sentinel/sentinels.ipp \
  's/hint = uses_tls ?/hint = !uses_tls ?/' \
  tls_test SlowHandshake.TimeoutAsksAboutTheTlsPortOfSilentSentinels
mutant 'storms: a refresh joins a slow handshake' route/cluster/map_connections.ipp \
  '/is_shaking_hands()) return running/d' \
  tls_test SlowHandshake.FinishesForTheSlotMap
mutant 'storms: handshakes at a new primary take turns' route/sentinel/primary_dialer.ipp \
  '/extension.spawn/d' \
  tls_test SlowHandshake.CallsAndRenewalsTakeTurnsAtAPrimaryThatHasFailed

# --- The other kinds, in the simulation ---
script 'kinds: all permits count' lib/totals 's/totals.permits + permits/totals.permits + 1/' \
  simulate ci
script 'kinds: the lowest limit binds' lib/grant_share 's/math.min(limit, totals.limit)/limit/' \
  simulate ci
script 'kinds: a writer waits for readers' lib/grant_share 's/kind == totals.kind and/limit == 1 or/' \
  simulate ci
script 'kinds: a slot has one holder' lib/totals "s/with_digit(block, index, '1')/with_digit(block, index, '0')/" \
  simulate ci
script "kinds: a slot's fence grows" lib/meta 's/next_fence(last_fence, request/next_fence(0, request/' \
  simulate ci
script 'kinds: nobody passes a waiter' shares/acquire 's/if is_next and fits/if fits/' \
  simulate ci
script 'kinds: a renewal extends the share' lib/extend_share "/redis.call('HSET'/d" \
  simulate ci
script "kinds: a job's record expires" common/record "s/text, 'PX', retention_ms/text/" \
  simulate ci
mutant 'kinds: names are sorted' lease/guard_kinds.ipp '/ranges::sort(keys)/d' simulate ci
mutant 'kinds: a leader stands again' lease/leader.ipp 's/if (term.stop_requested()) return true;/return false;/' simulate ci
mutant 'kinds: a period has only its attempts' lease/once_rules.ipp 's/attempt < options.attempts/attempt <= options.attempts/' \
  simulate ci
mutant 'kinds: a success ends the period' lease/once_rules.ipp '/return OnceOutcome::succeeded_earlier/d' simulate ci

# --- Deadlines, which the simulation compares with the servers' expiries ---
mutant 'a renewal does not count from its reply' plan/renewal_plan.ipp \
  's/^  extend(counted_from);/  extend(now);/' simulate ci 2
mutant 'a published grant does not count from its arrival' plan/wait_plan.ipp 's/return from;/return now;/' simulate single

# --- Former bugs, which random seeds of the simulation must find ---
mutant 'a cluster node is not trusted for its address' backend/redis/cluster_router.ipp '/error = co_await verify(/d' \
  simulate cluster
mutant 'one host name may stand for all sentinels' route/sentinel/sentinel_query.ipp \
  's/if (std::ranges::count(sentinels, .* == 0)/if (sentinels.empty())/' simulate sentinel
script "a quorum's fence does not come from the client's guess of the time" quorum/acquire 's/ or proposed_us > now_us + TOLERANCE_US//' \
  simulate ci
mutant 'hand-overs are fast again after an outage' plan/wait_plan.ipp 's/outage_ = true;//' simulate ci
mutant 'a reply proves which request it answers' resp/request_id.hpp \
  's/text) == id;/text).has_value();/; s/return may_answer_script(.*/return true;/' simulate single 2
mutant 'a withdrawal does not carry the text of its script' backend/redis/commands.ipp '/withdraw/s/out.must_run = true/out.by_text = true/' \
  simulate single
mutant 'what cannot be answered in time is not sent' resp/connection.ipp 's/!is_full() && latency_.admits(.*/!is_full();/' simulate ci
mutant 'attempts to connect back off' resp/reconnect_backoff.hpp 's/std::max(loop.now(), next_)/loop.now()/' simulate ci
mutant 'the health of each server is known separately' backend/redis/redis_backend.hpp 's/return router_->node_for(key);/return {};/' \
  simulate ci
# The queue's key is deleted and cannot be created again, and the waiter takes that for a missing permission.
requeue="pop_entry() redis.pcall('ZADD', queue_key, digits(waiter.arrival_us), waiter.entry)"
requeue+=" redis.pcall('PEXPIRE', queue_key, 15000) if waiter.token == caller.token and redis.pcall('ZCARD', queue_key) ~= 1"
requeue+=" then error({err = 'NOPERM script: on @user_script:' .. debug.getinfo(1, 'l').currentline}) redis.call('ZADD') end"
script 'a waiter keeps its position while its slot migrates' lib/admit \
  "s/waiter.token) then break end/waiter.token) then $requeue break end/" simulate cluster
# The connection keeps each acquire with its script's text, and sends that after NOSCRIPT even if its caller has given up.
resend='s/^constexpr std::size_t max_in_flight =.*/& std::string texts[4096][16];/'
resend+='; s/^ *request.encode_(encoder);/& auto\& text = texts[state_.id % 4096][(completed_ + in_flight_.size()) % 16] = "";'
resend+=' auto cold = state_; cold.missing_scripts = ~0U; Encoder again{text, cold}; if (encoder.scripts == 1) request.encode_(again);/'
resend+='; s/^ *if (request == nullptr) return;/auto\& text = texts[state_.id % 4096][(completed_ - 1) % 16];'
resend+=' auto again = [\&](Encoder\& out) { out.output += text, out.replies = !text.empty(); };'
resend+=' if (!request \&\& reply.first_word() == "NOSCRIPT") (void)post(again, Deadline::max()); &/'
mutant 'no resend after NOSCRIPT lands behind its own withdrawal' resp/connection.ipp "$resend" simulate ci 3
mutant 'a late reply counts on the call loop too' background/renewer_requests.ipp 's/late{request.late_until/late{Deadline::min()/' \
  connections_virtual_test Topology/FullServer.LateReplyOnTheConnectionOfTheCallsCounts/single
mutant "a try's withdrawal ends within its op_timeout" lease/wait.ipp 's/if (must_end_in_op_timeout)/if (false \&\& must_end_in_op_timeout)/' \
  failover_virtual_test Acks.TryEndsInTimeIfTheNetworkFailsAfterTheGrant
mutant 'a stop ends a slow leave' lease/wait.ipp 's/brief > max_leave_after_stop/false/' \
  connections_virtual_test SlowLink.StopEndsAWaiterThatIsWithdrawing
mutant "a stop reaches a leader's work" lease/leader.ipp 's/term = state.renewer().stop_source(state.entry)/term/' \
  leader_virtual_test Election.StopReachesTheWork/memory

# --- The order of the queue, the options of a guard and the stored state, in the simulation ---
mutant 'a lease without a fence does not count from a repeated SET' backend/redis/redis_queue.ipp \
  's/if (attempt.was_sent) waiter/if (attempt.unacknowledged || !std::holds_alternative<Error>(outcome)) waiter/' simulate ci
mutant 'a lease without a fence does not count from its reply' backend/redis/redis_backend.ipp \
  's/counted_from = first_set;/counted_from = router_->lease_time();/' simulate ci
script 'a try does not overtake a waiter' queue/acquire "s/if first and first.token ~= token and/if first and action ~= 'try' and first.token ~= token and/" \
  simulate ci
script 'acquire.lua does not overtake a waiter' acquire "s/'EXISTS', key, queue_key/'EXISTS', key/" \
  simulate ci
mutant 'no renewal keeps a guard beyond its max_hold' plan/renewal_plan.ipp \
  's/std::min(deadline_after(counted_from, term_), cap_)/deadline_after(counted_from, term_)/' simulate ci
mutant 'the work gets all of its stop_before' plan/renewal_plan.ipp 's/-Millis(stop_before_)/-Millis(stop_before_ \/ 2)/' simulate ci
mutant 'a renewal without a reply does not delay the stop signal' background/renewer_requests.ipp \
  's/overdue_at, entry.plan.signal().at}/overdue_at}/; s/if (signal_at <= now) schedule/if (false) schedule/' simulate ci 2
script "a result does not overwrite another run's record" common/record "s/^if record == expected .*/if token == '' and desired ~= '' or record == expected and token == owner then/" \
  simulate ci
script 'a stale fence writes no value' fenced/set "/return {'stale'/d" \
  simulate ci
mutant 'a wait does not end early' plan/wait_plan.ipp 's/if (over_) return/if (over_ || (asked_ \&\& deadline_after(now, 50 * reply_slack_) >= config_.give_up)) return/' \
  simulate ci
mutant 'work that was told to stop has no result' lease/once.ipp 's/if (must_stop(\*guard))/if (!guard->held())/' simulate ci
mutant "a leader's work is told of a stop" lease/leader.ipp 's/term = state.renewer().stop_source(state.entry)/term/' simulate ci
script 'the key outlives each share after a sweep' lib/totals 's/digits(longest_ms + 1)/digits(totals.sweep_ms - now_ms + 1)/' \
  simulate ci
script 'shares: a sweep leaves the key as long as the longest' lib/totals 's/math.max(longest_ms, remaining_ms)/remaining_ms/' \
  semaphores_test ShareRules.KeyOutlivesEachLiveShareAfterASweep
script 'shares: the key outlives a share that is kept for a waiter' lib/extend_share "/redis.call('PEXPIRE'/d" \
  semaphores_test ShareRules.KeyOutlivesAShareThatIsKeptForAWaiterWhoCannotBeNotified
mutant 'the wait for one silent node does not end the silence of another' backend/backend.ipp '/silence.until > begun/d' \
  server_faults_virtual_test HungNode.GuardsAtTwoHungNodesWaitOnceForEachNode
mutant 'a renewal that the deadline cut short does not replace the reason of the loss' background/renewer_requests.ipp \
  '/was_cut_short && /d' observers_virtual_test LoggerRepeats.OutageGivesFewWarningsAndEachLossSaysWhy

# --- Rules that the library's comments state ---
mutant 'a thread of the program does not run the Renewer' background/renewer.ipp '/< wake_at_)/s/post()/set()/' \
  renewal_virtual_test RenewalThread.ThreadThatCreatesAGuardSendsNoRenewal
mutant 'near the deadline, a reply is not judged by the cached time' background/renewer_requests.ipp \
  's/ && before - loop_.cached_now() >= near_the_end//' \
  renewal_virtual_test RenewalThread.ReplyThatIsAppliedJustAfterTheDeadlineExtendsNothing
mutant "the progress timer restarts for each of a guard's names" lease/guard_state.ipp 's/name->entry.progress.start(now)/first->entry.progress.start(now)/' \
  renewal_virtual_test Progress.WaitForALaterNameDoesNotCount/server
mutant 'a release by on_lost does not report the loss again' lease/guard_state.ipp '/lease.loss_reported = signalled/d' \
  renewal_virtual_test LossAtRelease.OnLostMayReleaseTheGuardWhoseDestructorWaitsForIt
mutant 'a lease that was seen as lost is never held again' lease/guard_state.ipp '/wait_for_current_reply/d' \
  renewal_virtual_test RenewalThread.LeaseThatWasSeenAsLostIsNeverHeldAgain
mutant 'a step at its work limit begins no renewal' background/renewer_step.ipp 's/!has_done_enough() && !due_/!due_/' \
  renewal_virtual_test RenewerSteps.NoRenewalBeginsPastItsDeadlineWhenAStepReachesItsWorkLimit
mutant 'the key of a lost lease remains for the drift margin' background/renewer_requests.ipp \
  's/lost_at, entry.plan.margin()/lost_at, Millis(0)/' \
  renewal_virtual_test LostLease.KeyOfALostLeaseIsNotRemovedBeforeItWouldHaveExpired
mutant 'a renewal does not extend a key that remains for its min_hold' background/renewer_requests.ipp \
  's/adopt = entry.has_min_hold()/adopt = false/' \
  leases_virtual_test MinHoldFaults.GuardLosesLeaseReleasedElsewhereWithItsToken
mutant 'a delayed report of progress does not undo a later one' background/progress_timer.hpp \
  's/while (known < later /while (known != Deadline::max() /' \
  renewal_virtual_test ProgressFromTwoThreads.DelayedReportDoesNotUndoALaterOne
mutant 'an acquire does not start again after on_lost' lease/guard_builder.ipp '/if (on_lost_was_called)/d' \
  guards_virtual_test SeveralNamesFaults.NoGuardIsHeldAfterItsOnLostWasCalled
mutant "a job's result is recorded before the observers hear of it" lease/once_run.ipp \
  's/run.exit_code = exit_code;/& report_run(Event::Kind::run_succeeded, run, elapsed);/' \
  observers_virtual_test BlockedLog.FinishedJobIsNotRunAgain
mutant "a stop does not drop a job's result" lease/once_run.ipp 's/only_reads ? retries.stop : std::stop_token()/retries.stop/' \
  jobs_virtual_test Jobs.StopDoesNotKeepTheResultFromBeingSent/server
mutant 'a wait does not use a released token again' lease/wait.ipp '/^  token_ = std::move(next);/d' \
  leases_virtual_test LateLeaseReply.LateReleaseOfAnExpiredGrantDoesNotEndTheNextLease
mutant 'an acquire does not overtake a queued release' lease/wait.ipp '/dispatcher.await_release(/d' \
  guards_virtual_test QueuedRelease.NextTryOfTheSameClientGoesBehindIt/server
mutant 'a hung server costs the end of a Client no second timeout' lease/async_release.ipp '/share_timeout_with_shutdown();/d' \
  process_virtual_test ExitTime.HungServerCostsOneTimeoutWithALocalClient
mutant 'a channel is not reused while a request to join the queue is in doubt' backend/redis/redis_queue.ipp 's/ && !may_still_join//' \
  leases_virtual_test NodeWaiterRules.SubscriptionIsNotReusedWhileARequestToJoinMayStillArrive
mutant 'a subscription that cannot be ended is closed with its connection' backend/redis/subscriber.ipp '/^    disconnect();/d' \
  waiting_virtual_test QueueChannels.UncleanExitClosesConnectionIfUnsubscribeIsDenied
mutant 'a lease that is handed over needs its acks' backend/redis/redis_queue.ipp 's/acks > 0 || //' \
  failover_virtual_test Acks.LeaseThatIsHandedOverCountsOnlyOnceAReplicaHasIt
mutant "a release on another connection does not settle a quorum's failed attempt" backend/quorum/quorum_acquire.ipp \
  's/ || result->connection != round.requests.connection(result->index)//' \
  quorum_virtual_test QuorumSplit.DelayedRequestOfAFailedAttemptLeavesNoKey
mutant 'distant rivals pause for different times' backend/quorum/quorum_acquire.ipp 's/(released_at, round_trip)/(released_at, {})/' \
  quorum_virtual_test QuorumSplitVotes.OneOfSeveralDistantClientsWins
mutant 'the release before a retry waits for a distant server' backend/quorum/quorum_acquire.ipp \
  's/attempt_took, longest_round_trip(servers_))/attempt_took, {})/' quorum_virtual_test QuorumRegions.OneOfTheHostsBesideTheNearServersWins
mutant "a retry waits for a distant server's vote" backend/quorum/quorum_acquire.ipp '/be_patient_until/d' \
  quorum_virtual_test QuorumTieBreaker.DistantServerDecidesIfTheNearOnesStaySplit
mutant 'a retry has time for a distant server' backend/quorum/quorum_acquire.ipp 's/released_at - now), /attempt_took), /' \
  quorum_virtual_test QuorumTieBreaker.NoRetryStartsTooLateForTheDistantServer
mutant 'an outdated busy is followed by a last request' lease/wait.ipp '/plan.on_outdated_reply/d' \
  quorum_virtual_test QuorumTieBreaker.LeaseThatIsFreedWithinAShortWaitIsAcquired
mutant "a guard's later names do not wait for a distant server" lease/wait.ipp '/if (holds_earlier_names)/d' \
  quorum_virtual_test QuorumTieBreaker.GuardOfSeveralNamesDoesNotWaitForTheDistantServer
mutant 'a quorum knows when the wait ends' lease/wait.ipp '/waiter.wait_ends = /d' \
  quorum_virtual_test QuorumTieBreaker.WaiterWithTimeLeftDoesNotWaitForTheDistantServer
mutant 'a stall does not count as distance' backend/quorum/quorum_acquire.ipp 's/std::min(took, longest_.*)/took/' \
  quorum_virtual_test QuorumRetry.LateRetryCanStillWin
mutant 'pauses do not push a retry to the timeout' backend/quorum/quorum_acquire.ipp '/backoff.on_pause/d' \
  quorum_virtual_test QuorumSplitVotes.PausesLeaveTimeToSpare
mutant 'no retry starts just before the timeout' backend/quorum/quorum_acquire.ipp 's/expired(retries)/expired(cancellation)/' \
  quorum_virtual_test QuorumSplitVotes.HeldLeaseIsBusyInTimeWhileAServerOfItsHolderFails
mutant 'a stop request ends the pause before a retry' backend/quorum/quorum_acquire.ipp 's/pause, retries)/pause)/' \
  quorum_virtual_test QuorumSplitVotes.StopRequestEndsAPause
mutant 'pauses do not count as a round trip' backend/quorum/quorum_acquire.ipp '/round_trip.record/s/attempt_took/now - connected/' \
  quorum_virtual_test QuorumSplitVotes.PausesDoNotProlongAWait
mutant 'each request of a waiter at a quorum has a new token' backend/quorum/quorum_acquire.ipp '/if (waiter.has_requested) waiter.token = /d' \
  quorum_virtual_test QuorumLimits.WaiterUsesFreshTokenForEachRequest
mutant "a quorum's lease is not used before a server's clock has reached its fence" backend/quorum/quorum_acquire.ipp \
  '/sleep_until(attempt.fence_reached_at()/d' \
  quorum_virtual_test QuorumFence.FenceGrowsAfterDataLossDespiteSlowConnect
mutant "a server's uptime is never overestimated" backend/quorum/quorum_nodes.ipp 's/who.uptime - Millis(1.000)/who.uptime/' \
  quorum_virtual_test QuorumUptime.ServerThatReportsOneSecondGetsTheWholeQuarantine
mutant 'a running quarantine is never shortened' backend/quorum/quorum_nodes.ipp 's/own.quarantined_until.load()/Deadline::min()/' \
  quorum_virtual_test QuorumUptime.ReplyOfAnEarlierProcessDoesNotShortenTheQuarantine
mutant 'the time at which a server was last seen never moves back' backend/quorum/quorum_nodes.ipp 's/while (known < at)/while (known != at)/' \
  quorum_virtual_test QuorumUptime.OlderReplyDoesNotMakeARestartedServerSeemOlder
mutant 'quarantined servers do not decide a release on their own' backend/quorum/quorum_release.ipp \
  's/const bool minority = .*/const bool minority = true;/' \
  quorum_virtual_test QuorumBareMajorityLease.LeaseIsReleasedAfterMajorityRestarts
mutant 'a release that times out at one server of a quorum is repeated there' backend/quorum/quorum_release.ipp '/^  queue_retries(/d' \
  quorum_virtual_test QuorumReleaseRetry.ReleaseThatTimesOutAtOneServerIsRepeatedThere
mutant 'a server at which a renewal has restored the key does not confirm the lease' backend/quorum/quorum_renew.ipp \
  's/return quarantined ? Ballot::Vote::yes : Ballot::Vote::no/return Ballot::Vote::yes/' \
  quorum_virtual_test QuorumLateRenewal.RestoredKeyDoesNotConfirmTheLease
mutant 'a renewal that was stopped restores no key' backend/quorum/quorum_renew.ipp '/if (cancellation.stop.stop_requested()) return;/d' \
  quorum_virtual_test QuorumRenewal.StoppedRenewalRestoresNoKey
mutant 'a name server that hangs does not hide a failover' route/sentinel/sentinels.ipp 's/watcher.address ? dns_refresh_timeout : //' \
  failover_virtual_test SentinelFailover.NameServerThatHangsDelaysAFailoverOnlyBriefly
mutant 'an error does not quote a parameter that may be part of a password' base/endpoint.ipp 's/if (may_be_password(url, parameter))/if (false)/' \
  compatibility_test HostedUrl.UnknownParameterIsNamedUnlessItMayBePartOfAPassword
mutant 'a URL is refused if a password has slipped into a part that is shown' base/endpoint.ipp 's/if (!may_hold_password(text)) return;/return;/' \
  resp_test Endpoint.PasswordInAPartThatIsShownIsRefused
mutant 'no socket takes the place of a closed standard stream' os/fork.ipp '/fd = above_standard_streams(fd)/d' \
  process_test ClosedStandardStreams.NoDescriptorTakesTheirPlace
script "a one-time job's record loses its expiry" common/record "/pcall(store, record)/d" \
  jobs_virtual_test Jobs.RecordIsKeptForEverIfAnyCallerSaysSo/server
script "a full server records a job's result" common/record "/redis.pcall('PEXPIRE'/d" \
  jobs_virtual_test JobFaults.WaitersAtAFullServerLearnOfTheSuccess
script 'a waiter keeps its position at a full server' lib/join '/^  if knows_arrival then/d' \
  waiting_test QueueRequestFaults.PollingWaiterStaysAliveWhenServerIsOutOfMemory
script 'a released token does not join the queue' queue/acquire "/reason == 'revoked'/d" \
  waiting_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'shares: a released token does not join the queue' shares/acquire "/^  return {'busy', {'free'}/d" \
  semaphores_test ShareRules.ReleasedTokenDoesNotJoinTheQueue
script 'shares: none is written without an expiry' lib/grant_share "s/^  redis.call('PEXPIRE'/  redis.pcall('PEXPIRE'/" \
  semaphores_test ShareRules.NoShareIsWrittenIfTheKeyCannotBeGivenAnExpiry

# --- The other rules that docs/internals/verification.md lists as simulated. Each begins with the name of its check ---
simulated() { mutant "$1" "$2" "$3" simulate ci "${@:4}"; }
simulated 'write: a former holder cannot write' lua/lib/lease_checks.lua 's/^for i = 1, lease_count do/for i = 1, 0 do/'
simulated 'write: a holder can write' lua/lib/lease_checks.lua 's/if meta and not (/if meta and (/'
simulated 'write: a repeat does not run again' lua/data/write.lua 's/^  if recorded then/  if false then/'
simulated 'write: a record expires' lua/data/write.lua "s/cmsgpack.pack(outcome, size), 'PX', ttl_ms/cmsgpack.pack(outcome, size)/"
simulated 'write: a record stays while a copy may arrive' data/write_status.hpp 's/ && !has_stray_copy_; }/; }/'
simulated 'write: one without an answer is in doubt' data/guarded_call.ipp '/if (use_.is_write && reply.is_in_doubt)/d'
simulated 'write: a cancelled update does not call its function' data/async_update.ipp 's/if (data_->stop.stop_requested())/if (false)/'
simulated 'leftover: the record of an answered write is deleted' background/answered_records.ipp '/co_await backend_.delete_records/d'
simulated 'leftover: the write of update releases its lease' lua/lib/release_after_write.lua "s/is_simple and redis.pcall('DEL', key) == 1/is_simple/"
simulated 'write: an unknown outcome gives the lease up' data/guarded_call.ipp '/^  leases_->give_up();/d'
simulated 'write: it needs its acks' backend/redis/redis_guarded.ipp 's/if (config_.acks > 0 && /if (false \&\& /'
simulated 'fenced_set: a late write does not replace a later one' lua/fenced/set.lua '/if last_sequence > /d'
simulated 'fenced_set: an accepted write is stored' lua/fenced/set.lua 's/if last_sequence > /if last_sequence ~= /'
simulated 'exclusion: a held lease is not granted' lua/acquire.lua "s/'EXISTS', key, queue_key/'EXISTS', queue_key/; s/'NX', //" 2
simulated 'exclusion: a plain SET does not overwrite' backend/redis/commands.ipp 's/request.token, "NX", /request.token, /'
simulated 'exclusion: only the holder releases' lua/release.lua '/^if stored_token ~= owner_token/d'
simulated 'exclusion: only the holder hands over' lua/queue/release.lua '/if owner ~= token then/d'
simulated 'exclusion: only the holder releases at a quorum' lua/quorum/release.lua '/^if owner and owner ~= token/d'
simulated 'exclusion: only the holder renews' lua/renew.lua '/^if stored_token ~= owner_token/d'
simulated 'exclusion: a grant needs a majority' plan/quorum_round.ipp 's/agree >= ballot_.majority()/agree + 1 >= ballot_.majority()/'
simulated 'expiry: the holder leaves a margin for drift' lease/core.ipp 's/drift(options.drift)/drift(options.drift \/ 2)/'
simulated 'expiry: a renewal extends the key' lua/renew.lua "/^redis.call('PEXPIRE'/d"
simulated 'expiry: a waiter that claims its reservation gets the whole ttl' lua/lib/extend.lua '/^  extend_key(request.ttl_ms)/d'
simulated 'expiry: a waiter with a long ttl claims its reservation' backend/redis/redis_queue.ipp \
  's/ || needs_reservation(waiter.request)//'
simulated 'expiry: a renewal does not shorten the key' lua/renew.lua '/^if remaining_ms > /d'
simulated 'expiry: all acks are needed' backend/redis/replica_acks.ipp 's/(reply.integer, acks)/(reply.integer + 1, acks)/'
simulated 'expiry: a renewal needs its acks' backend/redis/redis_backend.ipp 's/if (config_.acks > 0 && renewal/if (false \&\& renewal/'
simulated 'expiry: a renewal needs a majority' backend/quorum/quorum_renew.ipp \
  's/if (!votes.ballot().has_majority())/if (votes.ballot().count(Ballot::Vote::yes) == 0)/'
simulated 'shares: a grant does not shorten the key' lua/lib/grant_share.lua '/key_ttl_ms = covering_ttl_ms/d'
simulated 'shares: a renewal does not shorten the key' lua/lib/extend_share.lua 's/covering_ttl_ms(remaining_ms)/remaining_ms/'
simulated 'fence: a free lease counts on from the last fence' lua/acquire.lua 's/math.max(last_fence + 1, /math.max(/'
simulated 'fence: a quorum counts on from the last fence' lua/quorum/acquire.lua 's/next_fence(meta.fence,/next_fence(0,/'
simulated 'fence: the clock replaces a lost fence' lua/acquire.lua 's/ + 1, clock_fence)/ + 1)/'
simulated 'fence: a release keeps the fence for the retention' backend/redis/commands.ipp 's/ + held_for + retention;/ + held_for;/'
simulated 'fence: the other releases keep it too' lua/lib/ending.lua 's/needed_ms + retention_ms/needed_ms + 1/'
simulated 'fence: it is kept until the clock has passed it' lua/lib/ending.lua 's/ms_until_fence(meta.fence, now_us)/0/'
simulated 'fence: a free lease respects the floor' lua/acquire.lua 's/tonumber(fence_floor) + 1/tonumber(fence_floor)/'
simulated 'fence: the other grants respect the floor' lua/lib/meta.lua 's/fence_floor + 1/fence_floor/'
simulated "fence: a hand-over respects the waiter's floor" lua/lib/queue.lua 's/tonumber(fence_floor)/0/'
simulated 'fence: a share respects the floor' lua/shares/acquire_uncontended.lua 's/tonumber(fence_floor)/0/'
simulated 'fence: a quorum respects the floor' lua/quorum/acquire.lua 's/tonumber(fence_floor)/0/'
simulated 'fence: a waiter is told the stored fence' lua/lib/hand_over.lua 's/= digits(fence)$/= digits(fence - 1)/'
simulated 'fence: an adopter is told the stored fence' lua/exclusive/adopt.lua "s/'adopted', fence,/'adopted', fence + 1,/"
simulated 'fence: a majority stores the fence' plan/quorum_round.ipp 's/ && fence <= nodes_\[j\].stored//'
simulated 'order: a try for a share does not overtake a waiter' lua/shares/acquire_uncontended.lua "/'EXISTS', queue_key/d"
simulated 'order: a new waiter joins at the end' lua/lib/join.lua \
  's/(other_score) or now_us/(other_score) or now_us - 2 * (now_us % 100000)/'
simulated 'order: a heartbeat keeps a waiter alive' lua/lib/queue.lua 's/if not alive_until_ms then/if true then/'
simulated 'min_hold: a release keeps the key for all of it' lua/lib/ending.lua 's/(min_hold_ms - held_ms)/(min_hold_ms * 0.9 - held_ms)/'
simulated 'min_hold: a quorum keeps the key' lua/quorum/release.lua '/if min_hold_ms then ends_in_ms/d'
simulated 'min_hold: it outlasts a shorter ttl' lease/wait.ipp 's/std::max(context_.ttl, context_.min_hold)/context_.ttl/'
simulated 'max_hold: it limits the first deadline' plan/renewal_plan.ipp 's/std::min(deadline, config.cap)/deadline/'
simulated 'max_hold: renew = false is obeyed' plan/renewal_plan.ipp 's/renew_(config.renew)/renew_(true)/'
simulated 'progress_timeout: work that hangs is not renewed' background/renewer_requests.ipp 's/entry.progress.has_expired(report_needed_at)/false/'
simulated 'progress_timeout: it runs from the grant' lease/guard_state.hpp '/entry.progress.start(/d'
simulated 'progress_timeout: it runs for an asynchronous guard' lease/async_acquire.ipp '/ start_progress_timer(/d'
simulated "progress_timeout: it runs again after the library's own wait" lease/guard_state.hpp '/^  start_progress_timer(guard);/d'
simulated 'progress_timeout: work that reports is renewed' lease/guard.ipp '/entry.progress.report(now)/d'
simulated 'progress_timeout: a report counts for all names' lease/guard.ipp 's/name->entry.progress.report/first->entry.progress.report/'
simulated 'progress_timeout: renewals go on after a hang' plan/renewal_plan.ipp '/::withheld(/,/^}/s/renew_at(.*);/renew_at(Deadline::max());/'
simulated 'deadline: a wait ends in time' lease/wait.ipp \
  's/deadline_after(begun_, limit)/deadline_after(deadline_after(begun_, limit), limit \/ 10)/'
simulated 'deadline: a try ends within op_timeout' lease/wait.ipp 's/whole = context_.op_timeout;/whole = context_.op_timeout * 5 \/ 4;/'
simulated 'deadline: a renewal ends within op_timeout' lease/lease_state.ipp 's/\.op_timeout = context.op_timeout/& * 5 \/ 4/'
simulated 'deadline: a release ends within op_timeout' lease/lease_state.ipp 's/cached_now() + context.op_timeout/& * 5 \/ 4/'
simulated 'deadline: other calls end within call_timeout' lease/core.ipp 's/call_timeout(options.call_timeout/& * 5 \/ 4/'
simulated 'deadline: a stop request ends a wait' lease/wait.ipp 's/next.until), stop_)/next.until), std::stop_token())/'
simulated 'deadline: a stop request ends a wait for several names' lease/guard_builder.ipp 's/on_stop(caller, /on_stop(std::stop_token(), /'
simulated 'wait: a wait for a second name does not end early' lease/guard_builder.ipp 's/key(), limit, /key(), limit \/ 2, /'
simulated 'outcome: a release does not fail' lua/release.lua "s/return {'released'/return {'gone'/"
simulated 'outcome: the release of a share does not fail' lua/shares/release_uncontended.lua "s/was_held and 'released' or //"
simulated 'outcome: a try for a share does not fail' lua/shares/acquire_uncontended.lua "s/'busy', shared_by/'full', shared_by/"
simulated 'outcome: the last request of a wait does not fail' lua/queue/acquire.lua \
  "s/^if action == 'leave' then leave_queue(token, entry)/& error('no')/"
simulated 'outcome: fenced_set does not fail' lua/fenced/set.lua "s/version ~= '1'/version ~= '2'/"
simulated 'completion: a call completes' lease/async_acquire.ipp 's/^    receiver.complete(std::move(result_));/if (result_) &/'
simulated 'completion: a call whose client is destroyed completes' lease/async_acquire.ipp 's/{ receiver.complete(Unknown{owned}); }/{}/'
simulated 'completion: a call completes only once' lease/async.hpp 's/std::move(\(continuation_\.[a-z]*\))/\1/' 2
simulated 'loss: on_lost is called' background/loss_callback.hpp 's/on_lost_(cause);//'
simulated 'loss: on_lost is called only once' background/loss_callback.hpp 's/on_lost_(cause);/& &/'
simulated 'loss: on_lost is called only once for several names' lease/guard_builder.ipp 's/if (armed->exchange(false))/if (armed->load())/'
simulated 'loss: on_lost has run when the release returns' lease/guard_end.ipp '/loss_callback->lose_at_release/d'
simulated 'loss: a quorum waits for the replies that may show it' plan/quorum_round.ipp 's/may_reply = count(Vote::yes) + count(Vote::no)/may_reply = count(Vote::yes)/'
simulated 'release: a late renewal revives no lease at a quorum' backend/quorum/quorum_renew.ipp 's/(grant.confirmed & only(server)) == 0/true/'
simulated 'loss: observers are told only once' lease/lease_state.ipp 's/if (loss_reported || /if (/'
simulated 'loss: observers are told of a loss that the release finds' lease/lease_state.ipp '/report_loss(begun)/d'
simulated 'loss: a renewal does not shorten a Lease' lease/lease_state.ipp 's/std::max(old_deadline, /std::max(Deadline::min(), /'
simulated 'loss: a hang is named as its cause' background/renewer_requests.ipp '/entry.withheld_since = report_needed_at/d'
simulated 'loss: a guard is renewed again and again' plan/renewal_plan.ipp 's/^  schedule(counted_from);/renew_at(Deadline::max());/'
simulated "loss: a failed renewal does not move a guard's deadline" plan/renewal_plan.ipp \
  's/^  failures_ = std::min.*/& deadline_ = std::min(deadline_ + Millis(10), cap_);/'
simulated "loss: a failed renewal does not move a Lease's deadline" lease/lease_state.ipp \
  's/return renewal.outcome;/deadline += Millis(1); &/'
simulated 'once: only the holder records a start' lua/common/record.lua "s/ and (token == '' or token == owner)//"
simulated 'once: the start is recorded before the work' lease/once_run.ipp 's/if (recorded && reply.value().held && /if (/'
simulated "once: a cancellation does not overwrite another run's record" lua/common/record.lua \
  "s/^if record == expected/if (record == expected or string.find(desired, 'cancelled='))/"
simulated 'once: a record is kept for its retention' lua/common/record.lua "s/'PX', retention_ms/'PX', retention_ms \/ 2/"
simulated 'notice: a broken lease is soon noticed' plan/early_renewals.ipp 's/^  join_rotation(slot);//'
simulated 'progress: a frozen waiter holds up nobody for long' lua/lib/hand_over.lua '/waiter.ttl_ms = math.min(/d'
simulated 'progress: a release hands the lease over' lua/queue/release.lua 's/first = has_time and/first = false and/'
simulated 'progress: a waiter holds no name behind the one that it waits for' lease/guard_builder.ipp '/^    release_names_out_of_order/d'
simulated 'starvation: a waiting writer is admitted' lua/lib/grant_share.lua \
  's/if totals.holders == 0 then return true/if totals.holders == 0 then return is_share_token(token)/'
simulated 'leftover: an acquire in doubt is withdrawn' lease/wait.ipp 's/if (.* > left_at_)/if (false)/'
simulated 'leftover: a failed release is repeated' lease/lease_state.ipp '/^    withdraw_after(releasing);/d'
simulated 'leftover: a waiter that gives up leaves the queue' lua/queue/acquire.lua "/^if action == 'leave' then leave_queue/d"
simulated 'leftover: a waiter that gives up removes its heartbeat' lua/lib/queue.lua "/'HDEL', seen_key, token/d"
simulated 'leftover: an unused subscription is closed' backend/redis/subscriber.ipp '/expiry_.spawn(expire_idle())/d'
simulated 'leftover: connections are closed' os/fork.ipp '/fd >= 0) ::shutdown/d; s/(vacant); fd >= 0)/(vacant); false)/' 2
simulated 'leftover: a call that gets only some names releases them' lease/guard_builder.ipp \
  's/^  if (!loss) return Access::refused/if (!loss \&\& last_ != nullptr) last_->lease.abandon(); &/'
simulated 'meta: keep_meta.lua extends it' lua/common/keep_meta.lua '/^if remaining_ms/d'
simulated "meta: a quorum's renewal extends it" lua/quorum/renew.lua '/^  extend_meta(/d'
simulated 'meta: it is extended after SCRIPT FLUSH' resp/encoder.ipp 's/missing |= ~connection.cached/missing = ~connection.cached/'
simulated 'meta: the first renewal after a hand-over extends it' lease/wait.ipp 's/granted.handed_over ? Deadline::min() : //'
simulated 'meta: a renewal by hand extends it' lease/lease_state.ipp '/request.beyond_meta = /d'
simulated 'meta: a waiter that claims its reservation extends it' lua/lib/extend.lua '/^  extend_meta(request.ttl_ms/d'
simulated 'meta: a new share does not shorten it' lua/lib/meta.lua '/if min_meta_ttl_ms then/d'
