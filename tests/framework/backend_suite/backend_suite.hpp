#pragma once
// A test suite for the guarantees that every Backend must give. To run it against a backend, write an Env class as
// described in fixture.hpp, and instantiate the suite in namespace redlease:
//
//   INSTANTIATE_TYPED_TEST_SUITE_P(Memory, BackendSuite, Env);
#include "acquire.hpp"
#include "fenced_values.hpp"
#include "min_hold.hpp"
#include "renew_and_release.hpp"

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
