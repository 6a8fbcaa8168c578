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
script 'a waiter that asks again keeps its place' acquire "s/'ZADD', queue_key, 'NX', /'ZADD', queue_key, /" \
  queue_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a waiter whose queue entry was lost gets its old place back' acquire "s/local place = arrival/local place = now/" \
  queue_test QueueOrder.WaiterRegainsPositionAfterQueueDeletion
script 'a waiter is told if the server refuses it a place in the queue' acquire "/'ZADD', added.err/d" \
  queue_test QueueReserve.UserDeniedEnqueuePollsAndIsNotifiedOnce
script 'a token has one place' acquire "s/call('ZREM', queue_key, other_form)/0/" \
  queue_test QueueLeave.UnreachableWaiterHasOneEntryAndRemovesItOnLeave
script 'the queue expires' acquire "s/local set = call('PEXPIRE', queue_key, queue_life)/local set = 1/" \
  queue_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'nobody gets a place in a queue that cannot expire' acquire "s/^      call('ZREM', queue_key, own_entry)//" \
  script_rules_test ScriptRules.WaiterIsNotQueuedIfQueueCannotExpire
script 'a repeated first request is told its old arrival' acquire "s/tonumber(call('ZSCORE', queue_key, own_entry)) or now/now/" \
  queue_test QueueOrder.RepeatedFirstRequestFindsOriginalArrival
script 'a repeated first request keeps its place if the waiter has lost its subscription since' acquire "s/ = moves and call('ZSCORE'.*/ = nil/" \
  queue_test QueueOrder.RepeatedFirstRequestKeepsPositionWithoutSubscription
script 'a waiter that has waited for a heartbeat writes a sign of life' acquire 's/now - arrival >= lifetime \* 250 or //' \
  queue_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a waiter writes no sign of life before it has waited for a heartbeat' acquire 's/now - arrival >= lifetime \* 250 or now < arrival + 0/true/' \
  queue_test QueueDeadWaiters.NewWaiterWritesNoHeartbeat
script 'a waiter whose arrival is in the future writes a sign of life' acquire 's/ or now < arrival + 0//' \
  queue_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'signs of life expire' acquire "/type(written) == 'number'/d" \
  queue_test QueueKeys.NoKeyIsWrittenWithoutAnExpiryInTheSameScript
script 'a waiter is told its place' acquire "s/type(ahead) == 'number' and ahead or 0/0/" \
  queue_test QueueOrder.WaitersAreOrderedByFirstRequest
script 'a waiter is told that its subscription cannot be reached' acquire 's/numsub\[2\] > 0 and 1 or 0/1/' \
  queue_test QueueReserve.WaiterDetectsLostSubscriptionOnNextRequest
script 'a waiter is told if nobody knows whether its subscription can be reached' acquire 's/numsub.err and -1 or/numsub.err and 1 or/' \
  queue_test QueueReserve.UnverifiableSubscriptionIsReportedOnceAndWaitContinues
script 'a holder of another library has no name' acquire "s/^  if old_fence and string.sub(.*then/  if old_fence then/" \
  script_rules_test ScriptRules.AHolderOfAnotherLibraryHasNoName
script 'a late request takes no place' acquire 's/^  -- insert in_time$//' \
  queue_test QueueRequestFaults.RequestReadTooLateNeitherGrantsNorEnqueues
script 'a late request is granted nothing' acquire 's/^-- insert in_time$//' \
  queue_test QueueRequestFaults.RequestReadTooLateNeitherGrantsNorEnqueues
script 'a token that was given back gets nothing' acquire "/^  if mark == '-'/d" \
  min_hold_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the holder gets its fence again' acquire '/^  if since then return/d' \
  queue_test QueueOrder.RequestRacingWithGrantReturnsSameFence
script 'a free lease goes to the first waiter' acquire 's/^  if waiters ~= 0 and .* then/  if false then/' \
  queue_test QueueOrder.ATryNeverOvertakesALiveWaiterButHandsItTheFreeLease
script 'the first waiter takes the free lease when it asks' acquire 's/local asker = token/local asker = false/' \
  queue_test QueueOrder.FirstWaiterTakesFreeLeaseAndOthersStayQueued
script 'a later waiter that finds the lease free takes a place in the queue' acquire '/if how then return busy(next_ttl/d' \
  queue_test QueueOrder.ALaterWaiterNeverOvertakesButHandsTheFreeLeaseToTheFirst
script 'nobody overtakes waiters that one call of the script did not look at' acquire 's/if not searched then/if false then/' \
  queue_test QueueDeadWaiters.TryAtSkipLimitIsBusyAndNextTryContinues
script 'a waiter behind more dead ones than one call passes over takes a place in the queue' acquire "/if how then return busy(0, ''/d" \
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
script 'renewals keep meta alive' insert/lengthen 's/^if meta_key then/if false then/' \
  deployment_test Servers/FenceRetention.LeaseHeldForWeeksShowsItsHolder/1
script 'no fence above 2^53 - 2 is granted' insert/remember_fence '/NO_FENCE/d' \
  script_rules_test ScriptRules.AFenceThatCannotGrowIsNotGranted
script 'nothing is granted if its fence cannot be stored' insert/remember_fence '/stored.err/d' \
  script_rules_test ScriptRules.ALeaseIsGrantedOnlyOnceItsFenceIsStored

# --- Renewing ---
script 'a renewal never shortens' insert/lengthen 's/remaining < ttl + 0 and ttl or remaining/ttl/' \
  script_rules_test ScriptRules.ARenewalNeverShortens
script 'a renewal lengthens' insert/lengthen 's/remaining < ttl + 0 and/remaining < 0 and/' \
  script_rules_test ScriptRules.ARenewalNeverShortens
script 'a renewal that does not lengthen writes too' insert/lengthen \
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
script 'nobody adopts what was given back' adopt "/if mark == '-'/d" \
  script_rules_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'who adopts gets the fence of the grant' adopt '/if since then/d' \
  script_rules_test ScriptRules.OnlyTheHolderAdopts
script 'who adopts gets a new fence if that of the grant is lost' adopt 's/^-- insert remember_fence$//' \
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
script 'a release reports that the next holder could not be told' release 's/if notify_failed then reply = 2 end//' \
  script_rules_test ScriptRules.ReleaseReportsFailedNotification
script 'a refused release says whether the lease is gone or taken' release 's/^return holder and -1 or 0/return 0/' \
  script_rules_test ScriptRules.OnlyTheHolderReleases
script 'a lease that is released early stays for its min_hold' release 's/if left > 0 then/if false then/' \
  min_hold_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the token of a lease that stays for its min_hold is marked' release "/^          call('SET', meta_key/d" \
  min_hold_test MinHoldQueue.LateRequestNeitherEnqueuesNorExtendsLease
script 'the key of a lease that stays for its min_hold expires with the min_hold' release "s/call('PEXPIRE', key, left)/1/" \
  min_hold_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'the min_hold counts from the grant' release 's/(since or now) + minimum/now + minimum/' \
  script_rules_test ScriptRules.AMinHoldCountsFromTheGrant
script 'the min_hold counts from now if the grant is forgotten' release 's/(since or now) + minimum/(since or 0) + minimum/' \
  min_hold_test MinHoldQueue.LeaseWithoutMetaKeyLastsAtMostFullMinHold
script 'a second release is told that it was given back' release 's/reply, stands = 3, true/stands = true/' \
  script_rules_test ScriptRules.ReleasedLeaseCannotBeAdopted
script 'the first waiters are told that a min_hold ends the lease sooner' release "s/ and call('PUBLISH', .*, waiter) or 0/ and 0 or 0/" \
  min_hold_test MinHoldQueue.EarlyReleaseNotifiesFirstWaitersAndKeepsOrder
script 'no more than three waiters are told that a min_hold ends the lease sooner' release 's/if notified > 2 then break end//' \
  min_hold_test MinHoldQueue.EarlyReleaseCostIsIndependentOfQueueLength
script 'only the holder frees' free 's/^if holder ~= ARGV\[1\]/if not holder/' \
  script_rules_test ScriptRules.OnlyTheHolderFrees
script 'a break does not delete a key that is no lease' break '/NO_TOKEN, #token/d' \
  script_rules_test ScriptRules.BreakLeavesNonLeaseKey
script 'a break hands the lease to the first waiter' break 's/if not next_holder then/if true then/' \
  queue_test QueueHandOver.ABrokenLeaseGoesToTheFirstWaiter
script 'a break reports that the next holder could not be told' break 's/return notify_failed and 2 or 1/return 1/' \
  script_rules_test ScriptRules.BreakReportsFailedNotification

# --- Handing over ---
script 'a waiter that no longer asks is passed over' insert/hand_over 's/age >= 0 and age <= lifetime + 0/true/' \
  queue_test QueueDeadWaiters.StaleWaiterIsSkipped
script 'waiters whose arrival is in the future are passed over' insert/hand_over 's/age >= 0 and age <= lifetime/age <= lifetime/' \
  queue_test QueueDeadWaiters.FutureEntryCountsOnlyWithHeartbeat
script 'a waiter with a sign of life is alive' insert/hand_over '/if alive_until then/d' \
  queue_test QueueDeadWaiters.OldWaiterThatStillPollsIsAlive
script 'a sign of life counts until its time' insert/hand_over 's/alive = alive_until >= now \/ 1000/alive = true/' \
  queue_test QueueDeadWaiters.WaiterThatStoppedPollingIsSkipped
script 'the sign of life of a waiter that is served is removed' insert/hand_over "/call('HDEL', seen_key, waiter)/d" \
  script_rules_test ScriptRules.ServedWaitersHeartbeatIsRemoved
script 'an entry of the releasing token is dropped' insert/hand_over 's/if waiter and waiter ~= token then/if waiter then/' \
  queue_test QueueLeave.EntryOfReleasingHolderIsDroppedNotGranted
script 'whoever cannot be reached is passed over' insert/hand_over 's/if alive and subscribers ~= 0/if alive/' \
  queue_test QueueDeadWaiters.UnreachableWaiterIsSkipped
script 'a lease is reserved for a waiter without a subscription for half its lifetime' insert/hand_over 's/subscribers and granted_ttl or until_it_asks/granted_ttl/' \
  queue_test QueueReserve.UnsubscribedWaiterGetsReservationForHalfItsLifetime
script 'whoever finds the lease reserved for a waiter is told for how long' insert/hand_over 's/next_ttl, notify_failed = until_it_asks, true/notify_failed = true/' \
  script_rules_test ScriptRules.UnannouncedTurnReportsItsReservationTime
script 'no fence above 2^53 - 2 is handed over' insert/hand_over 's/local set = fence <= 2^53 - 2 and/local set =/' \
  queue_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'the fence is stored before the key' insert/hand_over "s/if set and not set.err then set = call('SET', key, waiter, .*) end//" \
  queue_test QueueHandOver.AReleaseGrantsToTheFirstWaiterWithItsOwnTtlFloorAndLabel
script 'a waiter that cannot be served keeps its place' insert/hand_over "/if not set or set.err then/,/break/s/-- insert requeue//" \
  queue_test QueueReserve.UserDeniedWritesFreesLeaseAndKeepsWaiterOrder
script 'the queue of a waiter that cannot be served expires' insert/requeue "s/call('PEXPIRE', queue_key, queue_life)//" \
  queue_test QueueHandOver.ExhaustedFenceLeavesWaiterUngrantedInExpiringQueue
script 'a waiter keeps its place if the server refuses to tell the time' insert/hand_over "/if time.err then/,/break/s/-- insert requeue//" \
  queue_test QueueReserve.UserDeniedTimeFreesLeaseAndKeepsWaiters
script 'a waiter is told its grant' insert/hand_over "s/type(call('PUBLISH', .* key)) ~= 'number'/false/" \
  queue_test QueueHandOver.OnlyGrantedWaiterIsNotifiedWithFenceAndTime
script 'a lease is reserved for a waiter that could not be told for half its lifetime' insert/hand_over "/call('PEXPIRE', key, next_ttl)/d" \
  queue_test QueueReserve.UserDeniedPublishReservesInOrder
script 'if the server does not say who listens, the waiter is told to ask' insert/hand_over "s/^        call('PUBLISH', channel, waiter)//" \
  queue_test QueueReserve.UserDeniedSubscriberCountSendsReservationHint
script 'a waiter leaves the queue whether or not its entry names a subscription' insert/leave_queue "s/, (string.gsub(.*$/)/" \
  queue_test QueueLeave.LeaveRemovesEntryInEitherForm
script 'an error of ZREM is reported when a waiter leaves the queue' insert/leave_queue "s/type(removed) == 'table' and/false and/" \
  queue_test QueueLeave.RejectedLeaveIsNotTreatedAsDone
script 'a waiter that leaves the queue removes its sign of life' insert/leave_queue "/call('HDEL', seen_key, token)/d" \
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
script 'quorum: a token that was given back is granted nothing' quorum_acquire "/^if mark == '-'/d" \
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
script 'quorum: a release tells those who wait' insert/free_key "s/call('PUBLISH', channel, waiting\[2\])/waiting = nil/" \
  script_rules_test QuorumScripts.NotificationCarriesWaiterCount
script 'quorum: only the holder releases' quorum_release '/^if holder and holder ~= token/d' \
  script_rules_test QuorumScripts.OnlyHolderReleases
script 'quorum: a lost lease is put back' quorum_renew "s/^local set = call('SET', key, token, 'NX', 'PX', ttl)/local set = {}/" \
  script_rules_test QuorumScripts.RenewalRestoresLostLeaseWithItsFence
script 'quorum: a lease is not put back without a fence' quorum_renew "/^if its_fence == '0'/d" \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not put back after a release or break' quorum_renew "/^if mark == '-'/d" \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not put back after a newer grant' quorum_renew '/return {0, now_text, old_fence}/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a lease is not put back too late' quorum_renew '/return {0, now_text} end/d' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease
script 'quorum: a break spends the token' quorum_break 's/^-- insert spend_token$//' \
  script_rules_test QuorumScripts.RenewalDoesNotRestorePossiblyEndedLease

# --- Connections ---
mutant 'nothing is sent on a connection after half a command' wire/connection.cpp 's/dead_ = !whole || (\(.*\));/dead_ = \1;/' \
  pool_rules_test BrokenConnection.SendsNothingBehindHalfACommand
mutant 'a reply that is owed answers no later request' wire/connection.cpp 's/if (!exchange.on_reply()) continue;//' \
  protocol_test Connection.ALateReplyNeverAnswersALaterQuestion
mutant 'an unanswered request owes its reply' wire/connection.cpp 's/if (!dead_) owed_ = exchange.due();//' \
  protocol_test Connection.ALateReplyNeverAnswersALaterQuestion
mutant 'a reply that came is owed no more' wire/connection.cpp 's/if (reply != nullptr) --owed_;//' \
  protocol_test Connection.SettlesWhenTheOwedRepliesHaveCome
mutant 'bytes that nobody asked for answer nothing' wire/connection.cpp 's/if (owed_ == 0 \&\& !reader_.empty()) {/if (false) {/' \
  protocol_test Connection.AReplyThatNobodyAskedForAnswersNothing
mutant 'a server that keeps sending a few bytes extends no call' wire/connection.cpp '/if (subscribed && LeaseClock::now() >= limits.deadline)/d' \
  protocol_test Connection.BytesThatAlwaysComeJustInTimeDoNotCarryACallPastItsLimit
mutant "the server's time counts from before the request" wire/connection.cpp 's/ServerTime{before, micros/ServerTime{after, micros/' \
  protocol_test Connection.ItsGuessOfTheServersTimeIsNeverTooEarly

# --- The pool ---
mutant 'a connection that owes a reply is closed when it is given back' wire/pool.cpp 's/if (connection->broken()) {/if (false) {/' \
  pool_rules_test PoolOfConnections.ClosesTheOneThatIsGivenBackWhileItOwesAnAnswer
mutant 'a bounded number of connections waits for replies' wire/pool.cpp 's/if (s.parked.size() > max_parked) {/if (false) {/' \
  pool_rules_test PoolOfConnections.KeepsABoundedNumberThatOweAnAnswer
mutant 'a lost connection makes room for whoever waits' wire/pool.cpp '/::forget_one/,/^}/s/shelves_->call_next(bound_);//' \
  pool_rules_test PoolOfConnections.CallsWhoeverWaitsWhenOneIsLost
mutant 'those who release are called before those who acquire' wire/pool.cpp 's/(first.length > 0 ? first : last)/(last.length > 0 ? last : first)/' \
  pool_rules_test PoolOfConnections.ServesThoseWhoReleaseBeforeThoseWhoAcquire

# --- One call ---
mutant 'a request that came too late is sent once more' store/redis/redis_node.cpp 's/if (!reply.again || tries/if (true || tries/' \
  node_rules_test NodeAcquireRules.LateAcquireIsResentOnce
mutant "the error of the server's clock delays the time from which a request is refused" store/redis/not_after.hpp \
  's/deadline_after(end, connection.server_time_error(end))/end/' \
  node_rules_test NodeAcquireRules.AcquireCutoffIncludesServerClockUncertainty
mutant 'a request that a new connection did not take is not sent on another' store/redis/redis_node.cpp 's/ || !connection.used()//' \
  node_rules_test AnAcquire.ThatANewConnectionDidNotTakeIsNotSentOnAnother
mutant 'what may have been executed is not sent again, if that does harm' store/redis/redis_node.cpp \
  's/ \&\& !(doubted_ \&\& after_ == AfterDoubt::notify)//' \
  command_test Resending.HappensWhereAConnectionProvedStaleAndNotAfterDoubtUnlessHarmless
mutant 'a second sending that failed proves nothing about the first' store/redis/redis_node.cpp \
  's/if (reply.reply != nullptr || !doubted_) return reply;/return reply;/' \
  command_test Resending.HappensWhereAConnectionProvedStaleAndNotAfterDoubtUnlessHarmless

# --- Doubt ---
mutant 'a retry remembers the latest time of its requests' store/redis/redis_doubt.cpp \
  's/std::max(refused_after_, reply.refused_after)/reply.refused_after/' \
  node_rules_test InDoubtAcquireRules.RetriedInDoubtAcquireKeepsLatestCutoff
mutant 'an abandoned request keeps its connection' store/redis/redis_doubt.cpp \
  '/::abandon/,/^}/s/pool_.park(std::move(connection_));/connection_.reset();/' \
  node_rules_test InDoubtAcquireRules.AbandonedInDoubtAcquireLeavesConnectionOpen
mutant 'a dropped doubt is withdrawn' store/redis/redis_doubt.cpp 's/if (ended_) return;/return;/' \
  node_rules_test InDoubtAcquireRules.DroppedInDoubtAcquireIsWithdrawnBehindItsRequest
mutant '"not held" is final only when the request would be refused' store/redis/redis_doubt.cpp \
  's/ReleaseOutcome::not_held && sent >= refused_after_;/ReleaseOutcome::not_held;/' \
  node_rules_test InDoubtAcquireRules.AcquireStaysInDoubtUntilServerWouldRefuseIt
mutant 'a doubt that cannot be settled in time is told at once' store/redis/redis_doubt.cpp 's/if (refused_after_ > limits.deadline || .*{/if (false) {/' \
  node_rules_test InDoubtAcquireRules.WithdrawalReturnsUnknownEarlyIfCutoffIsPastDeadline

# --- Waiting ---
mutant 'a closed connection is not asked again' store/redis/redis_wait_session.cpp \
  's/if (owing_ \&\& (owing_->drain_owed(), owing_->dead()))/if (false)/' \
  node_rules_test NodeWaiterRules.WaiterUsesNewConnectionAfterClose
mutant 'a waiter remembers the latest time of its lost requests' store/redis/redis_wait_session.cpp \
  's/std::max({lost_refused_after_, refused_after_, refused_after})/refused_after/' \
  node_rules_test NodeWaiterRules.WaiterKeepsLatestCutoffOfLostRequests
mutant 'a waiter leaves behind its unanswered request' store/redis/redis_wait_session.cpp 's/is_pending() ? std::move(owing_) : nullptr;$/nullptr;/' \
  node_rules_test NodeWaiterRules.WaiterSendsLeaveBehindPendingRequest
mutant 'a waiter leaves a connection that was silent twice' store/redis/redis_wait_session.cpp \
  's/^    pool_.park(std::move(owing_));$/    return reply;/' \
  queue_test QueueRequestFaults.WaiterDropsUnresponsiveConnection
mutant 'a grant for another key is only a hint' store/redis/queue_entry.hpp 's/return message == key ? grant : GrantMessage{};/return grant;/' \
  node_rules_test NodeWaiterRules.WaiterTreatsGrantForOtherKeyAsHint
mutant 'a message for the former user of a subscription is skipped' store/redis/inboxes.cpp '/if (!GrantMessage::is_for/d' \
  node_rules_test NodeWaiterRules.WaiterIgnoresMessageForAnotherWaiter
mutant 'the subscription of a waiter that is still in the queue is not used again' store/redis/redis_wait_session.cpp \
  's/const bool clean = !in_queue_ \&\& /const bool clean = /' \
  node_rules_test NodeWaiterRules.SubscriptionOfDestroyedQueuedWaiterIsNotReused
mutant 'a subscription that nobody uses is closed' store/redis/inboxes.cpp 's/if (left <= LeaseClock::duration::zero()) {/if (false) {/' \
  queue_test QueueLeave.UnusedSubscriptionIsClosed
mutant 'a shared subscription is given up with a waiter that is still in the queue' store/redis/inboxes.cpp \
  's/if (!clean \&\& shared == shared_.get()) /if (false) /' \
  queue_test QueueLeave.ASharedInboxIsNotJoinedAnyMoreAfterAWaiterWentAwayInTheQueue

# --- Many requests at once ---
mutant 'a pipeline takes no more than the buffer of the socket holds' store/redis/pipeline.cpp \
  's/return line_ \&\& line_->size < max_on_the_way;/return line_.has_value();/' \
  node_rules_test RequestsOfAPipeline.FitIntoTheSocketsBufferUntilTheyAreAnswered
mutant 'an answered request makes room for others in a pipeline' store/redis/pipeline.cpp 's/line.size -= answered.size;//' \
  node_rules_test RequestsOfAPipeline.FitIntoTheSocketsBufferUntilTheyAreAnswered
mutant 'a script whose text was lost is unknown to the server' store/redis/pipeline.cpp '/::lose(/,/^}/s/  unlearn();//' \
  node_rules_test RequestsOfAPipeline.SendAScriptAgainWhoseTextWasLost
mutant 'a request is reported only once to be late' store/redis/pipeline.cpp 's/if (sent.late) continue;//' \
  node_rules_test RequestsOfAPipeline.AreToldOnceToBeLate
mutant 'requests that are given up with a slow connection are reported as lost' store/redis/pipeline.cpp 's/if (slow_) lose(\*slow_, listener);//' \
  node_rules_test RequestsOfAPipeline.AreToldToBeLostWithTheirConnection
mutant 'there are pauses between attempts to connect' store/redis/pipeline.cpp 's/^  if (now < connect_at_) return;//' \
  node_rules_test AttemptsToConnect.HaveGrowingPausesInBetween
mutant 'the pauses between attempts to connect grow' store/redis/pipeline.cpp 's/(pause_ \* 2, Millis(5))/(pause_, Millis(5))/' \
  node_rules_test AttemptsToConnect.HaveGrowingPausesInBetween

mutant 'requests that wait for a connection leave together' store/redis/shared_questions.cpp \
  's/count < waiting_.size() \&\& frame/count < 1 \&\& frame/' \
  node_rules_test QuestionsOnOneConnection.LeaveTogetherAndTheFirstHasTheTextOfTheScript
mutant 'the first of several requests that leave together has the text of the script' store/redis/shared_questions.cpp 's/count == 0 ? append_eval/false ? append_eval/' \
  node_rules_test QuestionsOnOneConnection.LeaveTogetherAndTheFirstHasTheTextOfTheScript
mutant 'a request for which the server lacks the script is asked again' store/redis/shared_questions.cpp \
  '/needs_eval(\*reply)/d' \
  node_rules_test QuestionsOnOneConnection.AreAskedAgainIfTheServerForgetsTheScriptInBetween
mutant 'the answer to a request that was given up goes to no other request' store/redis/shared_questions.cpp \
  's/if (asked == nullptr) return;/if (asked == nullptr) return trip.asked.empty() ? void() : conclude(trip, reply);/' \
  node_rules_test QuestionsOnOneConnection.GetTheirOwnAnswersThoughOneHasGivenUp
mutant 'a stop of the thread that sends for others does not break their connection' store/redis/shared_questions.cpp \
  's/{leader.limits.deadline, {}}/leader.limits/' \
  node_rules_test QuestionsOnOneConnection.DoNotBreakWhenTheOneThatSendsThemIsStopped
mutant 'a connection stays open until all answers have come, even if nobody waits for them' store/redis/shared_questions.cpp \
  '/if (connection.broken()) pool_.park/d' \
  node_rules_test QuestionsOnOneConnection.LeaveItOpenWhenAllHaveGivenUp
mutant 'a request that left is in doubt when its connection breaks' store/redis/shared_questions.cpp \
  's/: ScriptAnswer{.delivery = Delivery::in_doubt/: ScriptAnswer{.delivery = Delivery::not_executed/' \
  node_rules_test QuestionsOnOneConnection.AreGrantedOrInDoubtWhereverItBreaks

# --- The Renewer ---
mutant 'an answer for a lease that has ended is not for the next one' service/keeper_step.cpp \
  's/ || slot.generation != reply.ticket >> 32//' \
  renewer_rules_test RenewerRules.ReplyForEndedLeaseIsNotAppliedToNext
mutant 'close to the deadline the clock is read again' service/keeper_step.cpp '/if (before - now < near_the_end)/d' \
  renewer_rules_test RenewerRules.ReplyNearDeadlineIsJudgedWhenRead
mutant 'nothing is renewed while losses are to be signalled' service/keeper_step.cpp '/if (out.signals >= max_signals) return/d' \
  renewer_rules_test RenewerRules.NothingIsRenewedPastItsDeadlineWhileLossesAreSignalled

# --- The lease ---
mutant 'a renewal that is answered after the deadline does not count' lease/lease_state.cpp \
  's/on_renewed(number, renewal.counted_from, answered)/on_renewed(number, renewal.counted_from, begun)/' \
  late_reply_test LateLeaseReply.LateRenewalReplyDoesNotReviveExpiredLease
mutant 'a renewal that is answered after its own deadline does not count' lease/lease_state.cpp 's/if (answered >= deadline) {/if (false) {/' \
  late_reply_test LateLeaseReply.AdoptionReplyAfterDeadlineYieldsNoLease
mutant 'a release that is answered after the deadline is a loss by time' lease/lease_state.cpp \
  's/cause = was_held && now() >= deadline ? LossCause::deadline : released.cause/cause = released.cause/' \
  late_reply_test LateLeaseReply.LateReleaseReplyReportsPassedDeadline
mutant 'a request that may be executed after the release is withdrawn' lease/lease_state.cpp \
  's/const bool late_comers = .*/const bool late_comers = false;/' \
  late_reply_test LateRequest.RequestExecutedAfterReleaseIsWithdrawn

# --- Fork ---
mutant 'a forked child knows that it was forked' os/fork.cpp 's/^  forks.fetch_add(1);//' \
  fork_test Fork.GenerationGrowsInEveryChildAndNeverInTheParent
mutant 'a child closes the sockets of its parent' os/fork.cpp 's/closed_by_fork)) ::close(fd);/closed_by_fork)) continue;/' \
  fork_test Fork.ChildFindsTheSocketClosedAndTheParentsConnectionLivesOn
mutant 'the slot of a socket that a fork closed is not given to another socket' os/fork.cpp 's/constexpr int closed_by_fork = -1;/constexpr int closed_by_fork = -2;/' \
  fork_test Fork.ASlotWhoseOwnerLivesOnInTheChildIsNotGivenToAnother
mutant 'a socket is shut down before it is closed' os/fork.cpp 's/fd >= 0) ::shutdown(fd, SHUT_RDWR);/fd >= 0) (void)fd;/' \
  fork_test OwnedFd.SocketIsShutDownDespiteDuplicateDescriptor
mutant 'a child does not renew the lease of its parent' lease/lease_state.cpp \
  '/State::renew() noexcept/,/^}/s/context.in_forked_child() || //' \
  fork_lease_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent
mutant 'a child does not release the lease of its parent' lease/lease_state.cpp \
  '/State::release(bool/,/^}/s/context.in_forked_child() || //' \
  fork_lease_test ForkedLease.LeaseIsInertInChildAndUntouchedInParent

# --- A server that hangs, or is a replica now ---
mutant 'the destructors of many leases wait once for a server that hangs' lease/lease_state.cpp 's/if (at_the_end \&\& /if (false \&\& /' \
  renewer_test RenewerLifecycle.GuardDestructorsShareOneTimeoutOnHungServer
mutant 'a server that has become a replica is left, also without sentinels' wire/connection.cpp \
  '/Connection::on_replica()/,/^}/s/^  dead_ = true;/  if (end_) dead_ = true;/' \
  faults_test ServerByHostname.ClientLeavesServerDemotedToReplica
mutant 'a withdrawal of several requests is repeated until the server refuses them' store/redis/redis_doubt.hpp \
  's/return several_ || /return /' \
  promises_test Over/Promise3OwnerToken.ARetryThatArrivesAfterTheWithdrawalIsWithdrawnToo/Tcp

# --- Replicas ---
mutant 'a renewal counts once enough replicas have it' store/redis/redis_node.cpp \
  's/if (!acks_ || renewal.outcome != RenewOutcome::renewed) return renewal;/return renewal;/' \
  replica_acks_test Acks.ARenewalThatNoReplicaHasDoesNotMoveTheDeadline
mutant 'a renewal in the background counts once enough replicas have it' store/redis/redis_batch_executor.cpp \
  's/if (acks_ \&\& verb != Verb::release \&\& reply.said == Said::done) {/if (false) {/' \
  replica_acks_test Acks.WithoutItsReplicaAGuardIsLostAtItsDeadlineAndNoSooner

# --- Quorum ---
mutant 'a refusal that is known late takes nothing back after a later renewal' store/quorum/quorum_batch_executor.cpp \
  '/if (LeaseClock::now() >= of.given_up/d' quorum_client_test QuorumBatchLateRefusal.LateRefusalWithdrawsNothingAfterLaterRenewal
mutant 'a refusal that is known late takes back what is left' store/quorum/quorum_batch_executor.cpp \
  's/ \&\& state_.grants.may_be_renewed_after(of.token, of.sent)//' \
  quorum_client_test QuorumBatchLateRefusal.LateRefusalWithdrawsLeaseFromMinority
mutant 'a server that does not sync while it saves may forget' store/quorum/quorum_nodes.cpp \
  's/ \&\& !has("no-appendfsync-on-rewrite", "yes")//' quorum_client_test QuorumQuarantine.AServerThatDoesNotSyncWhileItSavesMayForget
mutant 'a server may have forgotten leases if its previous run did not write all to disk' store/quorum/quorum_nodes.cpp 's/(who.forgets || own.forgets)/who.forgets/' \
  quorum_client_test QuorumQuarantine.ARestartThatSwitchesSyncingOnMayHaveForgotten
mutant 'a lease is put back where others have asked for it' store/quorum/quorum_batch_executor.cpp '/^    put_back();$/d' \
  quorum_client_test QuorumGuard.LeaseIsRestoredDespiteWaiter
mutant 'a server in quarantine that gets a lease back counts at once' store/quorum/renewal_call.cpp \
  's/return nodes.quarantined(node) ? Ballot::Vote::yes : /return /' \
  quorum_client_test QuorumBareMajorityLease.LeaseIsRenewedAfterEmptyRestart
mutant 'an old lease at a server in quarantine does not end a renewed one' store/quorum/renewal_call.cpp '/^  if (!why) return renewal;$/s/!why/true/' \
  quorum_client_test QuorumBareMajorityLease.LeaseIsRenewedAfterRestartWithStaleData
mutant 'a release is not refused by a server in quarantine' store/quorum/quorum_state.cpp '/ && nodes.quarantined(node)) {/s/if (/if (false \&\& /' \
  quorum_client_test QuorumBareMajorityLease.LeaseIsReleasedAfterEmptyRestart
mutant 'a quorum asks for the fence of a lease that another Client acquired' store/quorum/quorum_store.cpp '/grants.connections(token) == 0) return/d' \
  quorum_client_test QuorumGuardOfAnotherClient.GuardOfAnotherClientRestoresLease
mutant 'the first renewal of a quorum waits for all servers' store/quorum/quorum_batch_executor.cpp 's/if (now < introduced) {/if (false) {/' \
  quorum_client_test QuorumBareMajorityGuard.FirstRenewalRestoresLeaseHeldAtBareMajority
mutant 'a new run of a server began after the latest answer of the run before' store/quorum/quorum_call.cpp '/lanes_.subscribed(request);/d' \
  quorum_client_test QuorumWrongUptime.RecentReplyOverridesWrongUptimeAfterRestart
mutant 'URLs without a vote are looked at again' store/quorum/quorum_state.cpp '/nodes.look_again();/d' \
  quorum_client_test QuorumVotes.TwoUrlsOfOneServerHaveTheirVotesOnceOneOfThemIsCorrected
mutant 'a connection to the former server of a URL has no vote' store/quorum/quorum_nodes.cpp '/before the votes change/d' \
  quorum_client_test QuorumVotes.AConnectionToTheFormerServerOfAUrlHasNoVote
mutant 'a URL that can no longer be reached does not keep another from voting' store/quorum/quorum_nodes.cpp '/ free_twin(node);$/d' \
  quorum_client_test QuorumUrlVotes.UnreachableUrlDisqualifiesNoOther

mutant 'a server in quarantine grants nothing' store/quorum/fenced_call.cpp \
  's/auto why = nodes_.quarantined(node);/std::optional<Error> why;/' \
  quorum_client_test QuorumQuarantine.RestartedServerGrantsNothingAndReportsQuarantine

# --- Sentinels ---
mutant 'the sentinel with the highest epoch is believed' wire/primary_tracker.cpp 's/ranges::max_element/ranges::min_element/' \
  sentinel_test SentinelFaults.HigherEpochWinsRegardlessOfReplyOrder
mutant 'the first sentinel that answers is not believed at once' wire/sentinels.cpp 's/now >= settle_at_/true/' \
  sentinel_test SentinelFaults.NewProcessWaitsForOtherSentinelsAfterFirstReply
mutant 'a replica is not taken for the primary' wire/sentinel_query.cpp 's/role->items\[0\].text != "master"/false/' \
  sentinel_test SentinelFaults.AReplicaIsNotTakenForThePrimaryThoughSentinelsNameIt
mutant 'calls to a primary that was replaced are given up' wire/sentinels.cpp '/^    if (primary_) primary_->given_up.request_stop();$/d' \
  sentinel_test Failover.HungPrimaryIsAbandonedAndNeverUsedAgain

# --- Clusters ---
mutant 'a request behind ASK is sent with ASKING' store/cluster/route.cpp '/^      asking_ = Asking::yes;$/d' \
  cluster_test ClusterSlotMigration.LeaseIsHeldAndReleasedDuringSlotMigration
mutant 'a waiter asks the node that has the slot' store/cluster/cluster_wait_session.cpp 's/if (&node == node_) return false;/return false;/' \
  cluster_test ClusterSlotMigration.WaitersFollowSlotAndKeepOrder
mutant 'a withdrawal goes to the node that has the slot' store/cluster/cluster_doubt.cpp '/^    go_to(node);$/d' \
  cluster_test ClusterSlotMigration.ClaimIsWithdrawnAtNewSlotOwner

# --- Replicas that must have the lease ---
mutant 'a node that was replaced behind the grant is asked for again' store/redis/redis_node.cpp \
  's/connection.cluster() != nullptr \&\& connection.cluster()->redirection/connection.cluster() == nullptr \&\& connection.cluster()->redirection/' \
  node_rules_test ReplicaAckRules.AckedRenewalIsNotReadyIfNodeIsReplaced
mutant 'a token that was given back is not used again' store/redis/redis_doubt.cpp '/if (is_transient(too_few.code) /d' \
  node_rules_test ReplicaAckRules.AcquireIsNotRetriedWithReleasedToken
mutant 'a request behind a blocking one is late if the first is unanswered too' store/redis/pipeline.cpp \
  's/->sent.front().blocks \&\& /->sent.size() > 1 \&\& /' node_rules_test RequestsOfAPipeline.GoOutOnANewConnectionThoughOneBlocks
