# The table of `scripts/mutants`: rule, change and test. Sourced.
# A rule is written as it is when the line is there. The change takes it away.

plan() { mutant "$1" include/redlease/detail/plan/renewal_plan.ipp "$2" "RenewalPlan.$3"; }
budget() { mutant "early renewals: $1" include/redlease/detail/plan/early_renewal_budget.ipp "$2" "EarlyRenewalBudget.$3"; }
order() { mutant "early renewals: $1" include/redlease/detail/plan/early_renewals.ipp "$2" "EarlyRenewalOrder.$3"; }
rounds() { mutant "quorum: $1" include/redlease/detail/plan/quorum_round.ipp "$2" "QuorumRound.$3"; }
waits() { mutant "waiting: $1" include/redlease/detail/plan/wait_plan.ipp "$2" "WaitPlan.$3"; }

plan 'a renewal counts from the time before its request was sent' \
  '/::on_renewed(/,/^}/s/extend(counted_from)/extend(now)/' RenewalCountsFromRequestTimeMinusMargin
plan 'the deadline is earlier than the end of the ttl by the margin' \
  's/term_(config.ttl - config.margin)/term_(config.ttl)/' RenewalCountsFromRequestTimeMinusMargin
plan 'a renewal that is answered after the deadline does not count' '/::on_renewed(/,/^}/s/ || now >= deadline_//' \
  ReplyAtOrAfterDeadlineIsIgnored
plan 'a "not held" answer after the deadline does not count' '/::on_not_ours/,/^}/s/ || now >= deadline_//' \
  ReplyAtOrAfterDeadlineIsIgnored
plan 'a renewal does not count once a later one was answered' '/::on_renewed(/,/^}/s/number <= answered_ || //' \
  ReplyIsIgnoredAfterReplyToLaterRenewal
plan 'a "not held" answer does not count once a later renewal was answered' \
  '/::on_not_ours/,/^}/s/number <= answered_ || //' ReplyIsIgnoredAfterReplyToLaterRenewal
plan 'the answer to a renewal counts even if the renewal was given up' \
  '/::on_renewed(/,/^}/s/number <= answered_/number != number_ || !in_flight()/' \
  ReplyToTimedOutRenewalStillCounts
plan 'the answer to an earlier renewal does not end the wait for the later one' \
  's/if (number >= regular_number_) give_up_at_/give_up_at_/' ReplyToEarlierRenewalLeavesLaterOnePending
plan 'a failed renewal does not move the deadline' \
  '/::on_failed/,/^}/s/give_up_at_ = Deadline::max();/give_up_at_ = Deadline::max(), deadline_ = deadline_after(now, term_);/' \
  AFailedRenewalDoesNotMoveTheDeadline
plan 'the failure of an earlier renewal does not end the one in flight' '/::on_failed/,/^}/s/number != regular_number_ || //' \
  AFailureOfARenewalThatIsNotInFlightChangesNothing
plan 'a failed renewal is tried again' 's/renew_at(now + std::clamp.*/renew_at(Deadline::max());/' \
  RenewalWithoutReplyIsRetriedAfterOpTimeout
plan 'a failed renewal is tried again before the deadline' 's/std::clamp(backoff, min_retry_backoff, max_backoff)/backoff * 32/' \
  FailedRenewalIsRetriedWithBackoffBeforeDeadline
plan 'a failed renewal is tried again before the work is asked to stop' 's/(needed_by - now)/(deadline_ - now)/' \
  RetriesCrowdBeforeTheStopRequestAndAgainBeforeTheDeadline
plan 'a failed renewal is tried again after the work was asked to stop' 's/? signal_at : deadline_/? signal_at : signal_at/' \
  RetriesCrowdBeforeTheStopRequestAndAgainBeforeTheDeadline
plan 'the pauses between failed renewals grow' 's/ \* (1 << failures_)//' \
  FailedRenewalIsRetriedWithBackoffBeforeDeadline
plan 'a successful renewal makes the pauses after failures short again' 's/  failures_ = 0;//' \
  SuccessfulRenewalResetsBackoff
plan 'a renewal without an answer is given up after op_timeout' \
  's/std::min(deadline_after(now, op_timeout()), deadline_)/deadline_/' \
  RenewalWithoutReplyIsRetriedAfterOpTimeout
plan 'a lease is lost as soon as the server answers "not held"' '/::on_not_ours/,/^}/s/  ended_ = true;//' \
  NotHeldReplyLosesLeaseImmediately
plan 'a lease is lost at its deadline even if a renewal is in flight' \
  's/if (ended_ || renewal >= signal.at)/if (ended_)/' ALeaseIsLostAtItsDeadlineEvenIfARenewalIsInFlight
plan 'a lease that was lost or released gets no further signal' '/::signal/,/^}/s/if (ended_) return.*//' \
  NothingChangesALostOrReleasedLease
plan 'a renewal does not revive a lease that was lost or released' '/::on_renewed(/,/^}/s/ended_ || //' \
  NothingChangesALostOrReleasedLease
plan 'a "not held" answer does not count for a lease that was lost or released' '/::on_not_ours/,/^}/s/ended_ || //' \
  NotHeldReplyLosesLeaseImmediately
plan 'no renewal moves the deadline past the end of max_hold' \
  's/std::min(deadline_after(counted_from, term_), cap_)/deadline_after(counted_from, term_)/' \
  NoRenewalMovesTheDeadlinePastTheEndOfMaxHold
plan 'the first deadline is no later than the end of max_hold' \
  's/deadline_(std::min(deadline, config.cap))/deadline_(deadline)/' \
  AMaxHoldShorterThanTheTtlEndsTheLeaseWithoutARenewal
plan 'a lease is not renewed once its deadline is the end of max_hold' \
  's/renew_ && !reaches_cap_ ? at/renew_ ? at/' NoRenewalIsTriedAgainOnceTheDeadlineIsTheEndOfMaxHold
plan 'a renewal never moves the deadline back' 's/deadline_ = std::max(deadline_, /deadline_ = std::max(Deadline::min(), /' \
  ALongLeaseThatIsTakenOverIsRenewedWithinTheNewTtlAndKeepsItsDeadline
plan 'a long lease that is taken over is renewed, although it outlasts max_hold' '/^    reaches_cap_ = false;/d' \
  ALongLeaseThatOutlastsMaxHoldIsRenewedUntilItsLastTtl
plan 'a withheld renewal is soon due again' '/::withheld/,/^}/s/ \/ 20/ \/ 2/' AWithheldRenewalIsSoonDueAgainAndMovesNoDeadline
plan 'a lease with renew = false is not renewed' 's/renew_ && !reaches_cap_ ? at/!reaches_cap_ ? at/' \
  ALeaseThatIsNotToBeRenewedIsLostAtItsDeadline
plan 'the next renewal is due after a third of the ttl' 's/whole) \/ 3;/whole) \/ 2;/' \
  FirstRenewalIsDueAtThirdOfTtlWithTenPercentJitter
plan 'the pause before a renewal varies by up to 10 %' 's/return d - d \/ 10.*/return d;/' \
  FirstRenewalIsDueAtThirdOfTtlWithTenPercentJitter
plan 'a renewal is due sooner if margin and stop_before leave little of the ttl' \
  's/std::clamp(work_time \* 9 \/ 4, whole \/ 4, whole)/whole/' TheFirstRenewalIsDueBeforeTheWorkIsAskedToStop
plan 'there is a pause between renewals even if margin and stop_before leave nothing of the ttl' \
  's/std::clamp(work_time \* 9 \/ 4, whole \/ 4, whole)/std::min(work_time * 9 \/ 4, whole)/' \
  WorkStopsAtOnceWithoutTimeLeftAndRenewalsStaySpaced
plan 'the work is asked to stop before the deadline' 's/if (asked_ || stop_before_ == 0)/if (true)/' \
  StopIsRequestedBeforeDeadlineAndRenewalsContinue
plan 'the work is asked to stop as long before the deadline as stop_before says' 's/-Millis(stop_before_)/Millis(0)/' \
  StopIsRequestedBeforeDeadlineAndRenewalsContinue
plan 'the work is asked to stop only once' 's/if (asked_ || stop_before_ == 0)/if (stop_before_ == 0)/' \
  StopIsRequestedBeforeDeadlineAndRenewalsContinue
early() { plan "early renewals: $1" "$2" "$3"; }
early 'one is due after half a second' 's/default_early_pause{500}/default_early_pause{5000}/' EarlyRenewalIsDueAfterHalfASecond
early 'an interval sets the pause between them' 's/has_interval() ? Millis(interval_) : default_early_pause/default_early_pause/' \
  IntervalSetsThePauseBetweenRenewals
early 'there are none if the regular ones are as frequent' 's/!renew_ || regular_ones_suffice/!renew_/' \
  NoEarlyRenewalIsSentIfTheRegularOnesAreAsFrequent
early 'an interval of a third of any ttl adds none' 's/std::chrono::floor<Millis>(regular_pause())/regular_pause()/' \
  NoEarlyRenewalIsSentIfTheRegularOnesAreAsFrequent
early 'there are none without renewals' 's/!renew_ || regular_ones_suffice/regular_ones_suffice/' \
  NoEarlyRenewalIsSentWithoutRenewalsOrAfterTheEnd
early 'only one is in flight' '/early_in_flight_ = true/d' NoEarlyRenewalIsDueWhileOneIsInFlight
early 'one is sent ahead by only a part of the interval' 's/LeaseClock::duration(Millis(interval_)) \/ 20/ttl()/' \
  RenewalIsSentAheadByOnlyAPartOfTheInterval
early 'a failed one is soon repeated' 's/(early_pause(), max_early_backoff)/(early_pause(), ttl())/' \
  FailedEarlyRenewalLeavesTheRegularOnesAlone
early 'the pause is not added to a timeout' 's/std::max(sent_at + pause, now)/now + pause/' PauseIsNotAddedToTheTimeoutOfAnEarlyRenewal
early 'a regular one still fails after an early one has followed it' 's/number != regular_number_/number != number_/' \
  EarlyRenewalsGoOnWhileARegularOneIsInFlight
early 'a regular one still succeeds after an early one has followed it' 's/number >= regular_number_/number == number_/' \
  ReplyEndsARegularRenewalThatAnEarlyOneHasFollowed
early 'a regular one takes the place of an early one' '/::sent(/,/^}/s/schedule_early(now);//' \
  WithAnIntervalARegularRenewalFollowsOneOnAnotherConnection
elsewhere='/::on_renewed_early/,/^}/'
early 'they do not postpone a regular one that is far off' 's/on_regular_connection && is_regular_about_due/on_regular_connection/' \
  EarlyRenewalPostponesOnlyARegularOneThatIsAboutDue
early 'one takes the place of a regular one that is about due' '/is_regular_about_due) return/d' \
  EarlyRenewalPostponesOnlyARegularOneThatIsAboutDue
early 'with an interval, one on the regular connection brings nothing forward' 's/!on_regular_connection && //' \
  WithAnIntervalARegularRenewalFollowsOneOnAnotherConnection
early 'one on another connection does not postpone the regular one' 's/(on_regular_connection && /(/' \
  RenewalOnAnotherConnectionDoesNotPostponeTheRegularOne
early 'one on another connection extends the lease' "${elsewhere}s/extend(counted_from);//" \
  RenewalOnAnotherConnectionDoesNotPostponeTheRegularOne
early 'one on another connection does not count after the deadline' "${elsewhere}s/ || now >= deadline_//" \
  RenewalOnAnotherConnectionDoesNotCountAfterTheDeadline
early 'one on another connection revives the regular ones' "${elsewhere}s/deadline_after(counted_from, regular_pause())/due_/" \
  RenewalOnAnotherConnectionRevivesTheRegularOnes
early 'with an interval, a regular one follows one on another connection' 's/has_interval() && failures_ == 0/false/' \
  WithAnIntervalARegularRenewalFollowsOneOnAnotherConnection
early 'failing regular ones keep their backoff' 's/ && failures_ == 0//' WithAnIntervalARegularRenewalFollowsOneOnAnotherConnection
early 'they go on until the end of max_hold' 's/= !reaches_cap_ && early_pause()/= early_pause()/' EarlyRenewalsGoOnUntilTheEndOfMaxHold
early 'they do not extend the key beyond max_hold' 's/if (deadline_ < cap_) return ttl();/return ttl();/' \
  EarlyRenewalsGoOnUntilTheEndOfMaxHold
early 'before the end of max_hold they do not look late' '/deadline_ == cap_) return term_/d' EarlyRenewalsGoOnUntilTheEndOfMaxHold
early 'the first one counts from a take-over' '/::take_over/,/^}/s/schedule_early(now);//' EarlyRenewalCountsFromATakeOver
budget 'a Client sends 20 a second' 's/time_per_early_renewal{50}/time_per_early_renewal{40}/' AllowsTwentyASecond
budget 'a Client saves up no more than 10' 's/std::max(refilled_at_, now)/refilled_at_/' AllowsTenAtOnceHoweverLongItWasUnused
budget 'a loss allows two more for each server' 's/2 \* servers/2/' LossAllowsTwoMoreForEachServer
budget 'those do not count towards the rate' 's/--follow_ups_;/--follow_ups_, refilled_at_ += time_per_early_renewal;/' \
  LossAllowsTwoMoreForEachServer
budget 'the search for losses ends when nothing is due' 's/{ follow_ups_ = 0; }/{}/' SearchForLossesEndsWhenNothingIsDue
order 'the rotation keeps to the budget' '/budget_.on_sent(now)/d' OnlyLeasesWithoutAnIntervalShareTheBudget
order 'a lease with an interval does not' 's/if (has_timer(slot))/if (false)/' OnlyLeasesWithoutAnIntervalShareTheBudget
order 'one failing lease does not wait for the budget' 's/ probe_ = slot;/ {}/' OneFailingLeaseDoesNotWaitBehindTheOthers
order 'a stale timer renews nothing' 's/ && plan->early_renewal_at() == timer.at//' NextLeaseInASlotIsNotRenewedByTheTimerOfTheLast

mutant 'quorum: a count waits for the replies that may show a loss' include/redlease/detail/plan/quorum_round.ipp \
  's/may_reply = count(Vote::yes) + count(Vote::no)/may_reply = count(Vote::yes)/' QuorumBallot.BallotCountsVotesAsSpecified
mutant 'quorum: a count ends once no majority can reply' include/redlease/detail/plan/quorum_round.ipp \
  's/may_reply < majority()/may_reply == 0/' QuorumBallot.BallotCountsVotesAsSpecified

decides=RoundMatchesSpecForAllRepliesOfThreeServersInAnyOrder
rounds 'a lease is acquired only if a majority agrees on its fence' \
  's/agree >= ballot_.majority()/agree >= ballot_.nodes() \/ 2/' "$decides"
rounds 'a server does not agree on a fence merely because it granted the lease' \
  's/if (holds \&\& .*) ++agree/if (holds) ++agree/' "$decides"
rounds 'a server that stores a lower fence does not agree' 's/ \&\& fence <= nodes_\[j\].stored//' "$decides"
rounds 'a server that granted a higher fence does not agree' 's/nodes_\[j\].granted <= fence \&\& //' "$decides"
rounds 'no fence is raised before a majority has granted the lease' 's/ || !ballot_.has_majority()) return/) return/' \
  RoundMatchesSpecForManyRepliesOfFiveServers
rounds 'lower fences are raised to the highest one' \
  's/target = std::max(target, nodes_\[i\].stored)/target = nodes_[i].stored/' "$decides"
rounds 'a server is not asked twice to raise its fence to the same value' 's/ || own.wanted >= target//' \
  AServerWithALowerFenceIsAskedOnlyOnceToRaiseIt
rounds 'the fence is no lower than one that a server is being raised to' \
  's/std::max(slowest_clock, highest_raise)/slowest_clock/' FenceIsNoLowerThanARaiseInFlight
rounds 'an attempt ends when no majority can grant the lease any more' \
  's/if (!may_be_acquired .*) return true;/static_cast<void>(may_be_acquired);/' "$decides"
rounds 'a refused attempt waits for the replies that may show a holder' 's/ \&\& !may_become_busy()//' \
  ARefusedRoundWaitsForTheRepliesThatMayShowAHolder
rounds 'a refused attempt ends once a majority has named the holder' 's/held < ballot_.majority() \&\& //' "$decides"
rounds 'the outcome is unknown if a majority may have granted the lease' 's/if (ballot_.may_be_done()) return.*//' \
  "$decides"
rounds 'a lease is busy only if a majority names the same holder' \
  's/leading_holder().nodes >= ballot_.majority()/true/' "$decides"
rounds 'the main holder is the one that the most servers name' 's/if (one.nodes > largest.nodes) largest/largest/' \
  TheMainHolderIsTheOneWithTheMostServers
rounds 'a contended attempt does not wait for a much slower server' 's/ballot_.count(Vote::no) > 0 ? straggler_deadline_ : //' \
  AContendedRoundDoesNotWaitForAServerThatIsMuchSlower
rounds 'an uncontended attempt waits for slow servers' \
  's/ballot_.count(Vote::no) > 0 ? straggler_deadline_ : Deadline::max()/straggler_deadline_/' AnUncontendedRoundWaitsForASlowServer
rounds 'a contended attempt waits for the others four times as long as for the majority' \
  's/(now - begun) \* times_slower/now - begun/' AContendedRoundDoesNotWaitForAServerThatIsMuchSlower
rounds 'a contended attempt waits for the others for at least 10 ms' 's/min_straggler_timeout{10}/min_straggler_timeout{0}/' \
  AContendedRoundDoesNotWaitForAServerThatIsMuchSlower
rounds 'a later answer does not extend a contended attempt' 's/straggler_deadline_ == Deadline::max() \&\& //' \
  AContendedRoundDoesNotWaitForAServerThatIsMuchSlower
rounds 'a patient attempt waits for a distant server' 's/std::max(impatient_until(), patient_until_)/impatient_until()/' APatientRoundWaitsForADistantServer
rounds 'a distant server gets twice its usual time' 's/sent + 2 \* longest/sent + longest/' OnlyTheFirstAttemptIsNotPatient
rounds 'the first attempt does not wait for a distant server' 's/return is_retry_ ?/return true ?/' OnlyTheFirstAttemptIsNotPatient
rounds 'a retry waits for a distant server' '/is_retry_ = true/d' OnlyTheFirstAttemptIsNotPatient
rounds 'a waiter with another chance does not wait for a distant server' 's/has_another_chance || //' \
  AWaiterIsPatientOnlyNearTheEndOfItsWait
rounds 'another chance needs a wait of four round trips' 's/another_chance = 4/another_chance = 2/' AWaiterIsPatientOnlyNearTheEndOfItsWait
rounds 'the wait for a distant server must fit before the deadline' 's/ || replies_due >= deadline_//' PatienceMustFitBeforeTheDeadline
rounds 'the release before a retry may be slower than the attempt' 's/release_slack{10}/release_slack{0}/' \
  AWaiterIsPatientOnlyNearTheEndOfItsWait
rounds 'the release before a retry ends by the deadline' 's/)), deadline_);/)), Deadline::max());/' PatienceMustFitBeforeTheDeadline
rounds 'a busy from the end of the wait is its last word' 's/attempt.impatient_until() < wait_ends_/attempt.until() > begun_/' \
  BusyIsOutdatedIfTheWaitHasEndedSinceTheNearServersHaveVoted
rounds 'a busy is outdated only once the wait has ended' 's/wait_ends_ <= now/begun_ <= now/' \
  BusyIsOutdatedIfTheWaitHasEndedSinceTheNearServersHaveVoted
rounds 'the pause after split votes grows with the distance' 's/4 \* round_trip/0 * round_trip/' \
  PauseAfterSplitVotesGrowsWithTheAttemptsAndTheDistance
rounds 'a retry has time for two round trips' 's/2 \* round_trip/round_trip/' PauseAfterSplitVotesLeavesTimeForTheNextAttempt
rounds "a retry has a third of the call's time" 's/begun_) \/ 3/begun_) * 0/' PauseAfterSplitVotesLeavesTimeForTheNextAttempt
rounds 'a call that has not paused may retry late' 's/clamp(paused_, /max(/' RetriesEndSoonerAfterLongPauses
rounds 'no retry starts with less than a round trip left' 's/clamp(paused_, round_trip, /min(paused_, /' RetriesEndSoonerAfterLongPauses
rounds 'a pause ends in time for a retry' 's/, spare_time)/, 9 * spare_time)/' PauseAfterSplitVotesLeavesTimeForTheNextAttempt

waits 'a waiter asks at once, even if its time is over' 's/if (!asked_) return.*//' \
  WaiterSendsFirstRequestEvenPastDeadline
waits 'a single try takes no place in the queue' 's/config_.give_up > config_.start/true/' \
  OnlyAWaitOfZeroTakesNoPlaceInTheQueue
waits 'a waiter opens no subscription if the backend has no queue' 's/!first || !config_.queue/!first/' \
  WaiterWithoutQueuePollsAndDoesNotSubscribe
waits 'a waiter that polls makes longer and longer pauses' \
  's/std::min<LeaseClock::duration>(interval_ \* 8 \/ 5, .*/first_interval;/' \
  BackoffGrowsBy60PercentWith25PercentJitter
waits 'a waiter that polls pauses for at most 250 ms' \
  's/std::min<LeaseClock::duration>(interval_ \* 8 \/ 5, .*/interval_ * 8 \/ 5;/' BackoffStaysBetween7And250Ms
waits 'the pauses of a waiter that polls vary by up to 25 %' \
  's/interval_ \* 3 \/ 4 + jitter(interval_ \/ 2)/interval_/' JitterFillsItsRange
waits 'a waiter opens a subscription once another client holds the lease' \
  '/::on_busy/,/^}/s/subscribe_at_ = now;//' WaiterSubscribesOnlyIfLeaseIsBusyAndBackendHasQueue
waits 'a waiter with a new subscription asks for a place in the queue at once' '/::on_subscribed(/,/^}/s/ask_at_ = now;//' \
  WaiterEnqueuesImmediatelyAfterSubscribing
waits 'the first request asks for a place in the queue if a subscription is open already' \
  's/subscription_ == SubscriptionState::up ? QueueMode::queue : QueueMode::once/QueueMode::once/' FirstRequestEnqueuesIfAlreadySubscribed
waits 'a waiter that may have a place keeps asking for it after it lost its subscription' \
  's/!contended_ \&\& !in_queue_/!contended_/' WaiterKeepsRequestingItsPositionAfterSubscriptionLoss
waits 'a request without an answer may have taken a place in the queue' '/::on_failure/,/^}/s/in_queue_ = true;/;/' \
  FirstRequestEnqueuesIfAlreadySubscribed
waits 'a heartbeat is a sixth of the ttl' 's/config.ttl \/ 6/config.ttl \/ 5/' \
  QueueEntryLastsThreeHeartbeatsOfASixthOfTtl
waits 'the time between two requests of a waiter in the queue is random' 's/ \* 9 \/ 10 + jitter(heartbeat_ \/ 10)//' \
  QueuedWaiterPollsAfter90To100PercentOfHeartbeat
waits 'a waiter in the queue asks again within a heartbeat' 's/ \* 9 \/ 10 + jitter(heartbeat_ \/ 10)/ * 35 \/ 10/' \
  QueuedWaiterPollsAfter90To100PercentOfHeartbeat
waits 'a waiter in the queue does not ask again before 0.9 heartbeats' \
  's/ \* 9 \/ 10 + jitter(heartbeat_ \/ 10)/ * 8 \/ 10/' QueuedWaiterPollsAfter90To100PercentOfHeartbeat
waits 'a waiter asks again when the ttl of the holder ends' 's/no_later(until_expiry.*//' \
  WaitersStaggerRequestsWhenHolderExpires
waits 'each waiter asks 5 ms after the one ahead when the ttl of the holder ends' 's/ahead_in_head \* head_stagger + //' \
  WaitersStaggerRequestsWhenHolderExpires
waits 'from the eighteenth on, waiters ask 20 ms apart when the ttl of the holder ends' \
  's/ + (ahead - ahead_in_head) \* tail_stagger//' WaitersStaggerRequestsWhenHolderExpires
waits 'a waiter adds up to 10 ms at random when the ttl of the holder ends' 's/ + stagger + jitter(expiry_jitter)/ + stagger/' \
  WaitersStaggerRequestsWhenHolderExpires
waits 'an extremely long ttl of the holder does not make a waiter ask at once' \
  's/std::clamp(\*position.remaining, Millis{0}, heartbeat_)/std::max(*position.remaining, Millis{0})/' \
  WaiterSleepsAfterAnyReplyForAtMostAHeartbeat
waits 'a waiter asks again at once if the lease is free but too many dead waiters were ahead' \
  's/if (\*position.remaining <= Millis{0})/if (false)/' WaiterRetriesImmediatelyAtAnyPositionIfLeaseIsFree
waits 'a waiter asks more often if the holder does not use redlease' 's/if (position.foreign).*//' \
  WaitersPollForeignHolderFasterAndTheFirstFastest
waits 'waiters further back ask less often if the holder does not use redlease' \
  's/(ahead + 1) \* (Millis(20)/(Millis(20)/' WaitersPollForeignHolderFasterAndTheFirstFastest
waits 'a waiter asks again after a failed request' \
  '/::on_failure/,/^}/s/ask_at_ = .*/ask_at_ = Deadline::max();/' \
  BackoffGrowsAfterFailuresUntilServerReplies
waits 'an answer makes the pauses after failed requests short again' 's/interval_ = first_interval;//' \
  BackoffGrowsAfterFailuresUntilServerReplies
waits 'the last request is sent at the end of the wait' 's/if (now >= config_.give_up) return.*//' \
  TheLastRequestIsSentAtTheEndAndLeavesTheQueue
waits 'the message of a grant may take two round trips' 's/delay_allowance + 2 \* std::clamp.*/delay_allowance;/' \
  LateGrantMessageIsDistrusted
waits 'a waiter stops opening a subscription when its last request is due' \
  's/std::min(config_.give_up, deadline_after(now, heartbeat_))/deadline_after(now, heartbeat_)/' \
  WaiterStopsSubscribingWhenLastRequestIsDue
waits 'the last request leaves the queue' 's/{Step::ask, QueueMode::last, {}}/{Step::ask, how(), {}}/' \
  TheLastRequestIsSentAtTheEndAndLeavesTheQueue
waits 'a waiter gives up if the lease is busy at its last request' '/::on_busy/,/^}/s/over_ = .*//' \
  TheLastRequestIsSentAtTheEndAndLeavesTheQueue
waits 'a waiter gives up if its last request fails' '/::on_failure/,/^}/s/over_ = .*//' \
  AWaiterGivesUpIfItsLastRequestFailsAndMayStillBeInTheQueue
waits 'a waiter gives up when its time is over' 's/over_ = position.sent.*//' \
  OnlyOneRequestIsSentAfterTheEnd
waits 'a waiter that lost its subscription opens a new one before it asks' \
  '/if (subscription_ == SubscriptionState::up) {/,/}/s/subscribe_at_ = now;/ask_at_ = now;/' WaiterResubscribesBeforeNextRequest
waits 'a waiter that cannot open a subscription asks at once' 's/if (!polling) ask_at_.*//' \
  WaiterPollsAfterFailedSubscribeAndRetriesLater
waits 'the pauses between attempts to open a subscription grow' 's/} else if (subscription_ != SubscriptionState::none) {/} else {/' \
  SubscribeBackoffGrowsThoughServerReplies
waits 'a waiter that gets no subscription for a heartbeat goes on without one' '/if (keeps_failing)/,/}/s/subscription_ = .*//' \
  WaiterContinuesUnsubscribedAfterAHeartbeat
waits 'a waiter that gets no subscription for a heartbeat tries again after six heartbeats' \
  '/if (keeps_failing)/,/}/s/heartbeat_ \* resubscribe_heartbeats/next_backoff()/' \
  UnsubscribedWaiterRetriesAfterSixHeartbeats
waits 'time without a subscription counts only since the waiter last had one' \
  '/had_subscription_ = true;/,+1s/unsubscribed_since_.reset();//' UnsubscribedTimeCountsFromLastSubscription
waits 'a waiter that goes on without a subscription asks the server to reserve its turn' \
  '/return QueueMode::reserve/s/subscription_ == SubscriptionState::refused || //' WaiterDeniedSubscriptionRequestsReservation
waits 'a subscription that the server cannot reach is replaced' 's/subscription_ == SubscriptionState::up \&\& !position.subscribed/false/' \
  UnreachableSubscriptionIsReplacedOnlyOnce
waits 'a waiter goes on without a subscription if the server cannot reach two in a row' 's/no_subscriber_count_ < 2/true/' \
  UnreachableSubscriptionIsReplacedOnlyOnce
waits 'a subscription is replaced again if the server could reach it meanwhile' '/::on_queued/,/^}/s/no_subscriber_count_ = 0;//' \
  SubscriptionIsReplacedAgainIfReachableInBetween
waits 'the loss of a subscription does not matter to a waiter that goes on without one' \
  's/polling = subscription_ == SubscriptionState::refused;/polling = (subscription_ = SubscriptionState::none, false);/' \
  PollingWaiterIgnoresSubscriptionLoss
waits 'the first waiter in the queue polls if it has no subscription' \
  '/must_poll/s/subscription_ == SubscriptionState::refused || //' \
  UnsubscribedFirstWaiterPollsWithBackoff
waits 'a waiter polls if the server cannot publish' 's/ || position.must_poll//' WaiterThatCannotBeWokenPollsMoreOftenNearTheFront
waits 'a waiter far back polls less often' 's/ahead \* poll_per_position/Millis(0)/' \
  WaiterThatCannotBeWokenPollsMoreOftenNearTheFront
waits 'a waiter subscribes again after an outage' 's/outage_ = true;//' WaiterSubscribesAtTheFirstReplyAfterAnOutage
waits 'a waiter that gets a hint asks at once' '/::on_hint/,/^}/s/ask_at_ = at;//' HintTriggersImmediateRequest
waits 'a grant counts from the earliest time at which the server can have made it' \
  's/const Deadline from = .*/const Deadline from = now;/' GrantCountsFromEarliestPossibleTime
waits 'the time of a grant allows for the drift between the clocks' 's/since \* (1 - config_.drift)/since/' \
  GrantCountsFromEarliestPossibleTime
waits 'the time of a grant is measured from the latest request, not from its answer' 's/TimeReference{position.sent, /TimeReference{now, /' \
  GrantTimeCountsFromLatestRequestNotItsReply
waits 'a grant message of an earlier turn is not believed' 's/ || server_time < reference_->server_time//' \
  GrantMessageOfEarlierTurnIsDistrustedAndWaiterPolls
waits 'a grant message is not believed if the clock of the server was set forward' \
  's/if (deadline_after(reference_->sent, nanos(since \/.*//' GrantMessageIsDistrustedAfterServerClockJumpsForward
waits 'a grant message that comes late is not believed' \
  's/if (deadline_after(deadline_after(reference_->sent, nanos(since)), reply_slack_) < now).*//' \
  LateGrantMessageIsDistrusted
waits 'a grant message is not believed if less than two thirds of the ttl are left' \
  's/if (deadline_after(from, whole - .*//' GrantMessageIsDistrustedBelowTwoThirdsOfTtl
waits 'a grant message is not believed after a failed request' '/::on_failure/,/^}/s/reference_.reset();//' \
  GrantMessageIsDistrustedAfterFailedRequest
waits 'a grant message is not believed if the server could not reach the subscription' \
  '/::on_subscriber_missing/,/^}/s/reference_.reset();//' GrantMessageIsDistrustedAfterSubscriptionIsLostOrReplaced
waits 'a grant message is not believed after the subscription was lost' '/::on_unsubscribed/,/^}/s/reference_.reset();//' \
  GrantMessageIsDistrustedAfterSubscriptionIsLostOrReplaced
waits 'a grant message is not believed after the server refused a subscription' \
  '/::on_subscription_refused/,/^}/s/reference_.reset();//' GrantMessageIsDistrustedAfterSubscriptionIsLostOrReplaced
waits 'a grant message is not believed after the subscription was replaced' '/::on_subscribed(/,/^}/s/reference_.reset();.*//' \
  GrantMessageIsDistrustedAfterSubscriptionIsLostOrReplaced
waits 'a waiter asks at once if it does not believe a grant message' '/::on_grant/,/^}/s/  on_hint(now);//' \
  GrantMessageOfEarlierTurnIsDistrustedAndWaiterPolls
waits 'a waiter with a position asks no sooner after a timeout' '/if (until_expiry >= heartbeat)/d' \
  QueuedWaiterAsksAfterATimeoutOnlyWithItsHeartbeat
waits 'the backoff after timeouts grows' 's/2 \* timeout_backoff_/timeout_backoff_/' OtherWaitersBackOffToAHeartbeatAfterTimeouts
waits 'a request that was not sent needs no withdrawal' 's/failure.maybe_executed && //' RequestThatWasNotSentLeavesNoQueueEntry
waits 'a reservation is claimed at once' '/::on_reservation/,/^}/s/on_hint(now);//' ReservationIsClaimedAtOnce
waits 'a waiter that has missed two reservations asks for more' 's/ || claims_too_slowly()) return/) return/' \
  WaiterThatHasMissedTwoReservationsPollsForTheRestOfItsWait
waits 'a missed reservation counts once' 's/std::exchange(has_reservation_, false)/has_reservation_/' \
  WaiterThatHasMissedOneReservationIsStillWoken
waits 'a waiter that has missed two reservations polls' 's/ || claims_too_slowly() || position/ || position/' \
  WaiterThatHasMissedTwoReservationsPollsForTheRestOfItsWait
