#pragma once
// What every Backend guarantees its callers, as tests that run against any of them. Write an Env as
// backend_suite_fixture.hpp asks for it, and in namespace redlease:
//
//   INSTANTIATE_TYPED_TEST_SUITE_P(Memory, BackendSuite, Env);
#include "backend_suite_acquire.hpp"
#include "backend_suite_keep.hpp"
#include "backend_suite_min_hold.hpp"
#include "backend_suite_resource.hpp"

namespace redlease {

REGISTER_TYPED_TEST_SUITE_P(
    BackendSuite, AFreeKeyIsGrantedAndCountedFromBeforeTheCall, AHeldKeyIsBusyForEveryOtherToken,
    TheSameTokenIsGrantedTheSameFenceAgain, AcquiringAgainLengthens, AcquiringAgainNeverShortens,
    AnExpiredTokenThatComesBackIsANewGrant, OneOfManyConcurrentAcquiresIsGranted,
    FencesGrowThroughReleaseExpiryAndBreak, TheFenceIsAboveTheFloorAndStaysThere, ALowFloorChangesNothing,
    LabelsOfAnyBytesAreShown, NamesOfAnyBytesAreDistinct, TheBoundsOfTheTtlWork, NothingIsExecutedAfterStopOrDeadline,
    RenewalLengthensAndCountsFromBeforeTheCall, RenewalNeverShortens, RenewalNeverCreatesAndDistinguishesGoneFromTaken,
    ALateRenewalDoesNotRevive, ReleaseDistinguishesGoneFromTaken, AdoptReturnsFenceOfGrant, AdoptComparesAsRenewDoes,
    InspectShowsTheHolder, InspectOfAFreeKeyShowsNobody, BreakFreesTheKeyForTheNext,
    EarlyReleaseStaysBusyForRestOfMinHold, EarlyReleaseFreesKeyAfterMinHold, ReleaseAfterMinHoldFreesKeyImmediately,
    MinHoldCountsFromGrantEvenBeyondTtl, TokenReleasedEarlyCannotBeReused, ReleaseWithoutMinHoldFreesKeyImmediately,
    BreakEndsMinHoldImmediately, AFencedValueRefusesOlderFences, FencedValuesAndLeasesDoNotMix,
    FencedGetFindsNothingUnderAFreeName, FencedGetReadsTheLastAcceptedValue, FencedGetReadsTwoMebibytes,
    FencedGetRefusesALease, PingSucceedsAndServerHasName);

}  // namespace redlease
