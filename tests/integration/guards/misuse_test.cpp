// Tests that calls which would run work without its lease do not compile. Also tests that a moved-from guard or lease,
// and the result of a failed acquire, behave in a defined way.
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

template <class T>
concept HasBool = requires { static_cast<bool>(std::declval<T>()); };
template <class T>
concept HasOwns = requires { std::declval<T>().owns(); };
template <class T>
concept HasHeld = requires { std::declval<T>().held(); };
template <class T>
concept HasArrow = requires { std::declval<T>()->held(); };

// A temporary guard or result releases its lease at the end of the expression, before the protected work begins. So
// owns(), held() and the conversion to bool must compile only for a named variable.
template <class T>
constexpr bool guard_needs_a_name =
    HasOwns<const T&> && HasHeld<const T&> && !HasOwns<T> && !HasHeld<T> && !HasOwns<const T> && !HasHeld<const T>;
template <class T>
constexpr bool result_needs_a_name = HasBool<const T&> && HasArrow<const T&> && !HasBool<T> && !HasArrow<T> &&
                                     !HasBool<const T> && !HasHeld<decltype(*std::declval<T>())>;
template <class Kind>
constexpr bool kind_needs_a_name =
    guard_needs_a_name<Kind> && guard_needs_a_name<Async<Kind>> && result_needs_a_name<BasicAcquireResult<Kind>> &&
    result_needs_a_name<BasicAcquireResult<Async<Kind>>>;

static_assert(kind_needs_a_name<Guard>);
static_assert(kind_needs_a_name<LeaseGuard>);
static_assert(kind_needs_a_name<SemaphoreGuard>);
static_assert(kind_needs_a_name<SharedLeaseGuard>);
static_assert(kind_needs_a_name<MultiLeaseGuard>);
static_assert(HasHeld<const Lease&> && !HasHeld<Lease> && !HasBool<Lease> &&
              result_needs_a_name<BasicAcquireResult<Lease>>);

// A guard's constructor gets the lease or throws, so there is no try_to_lock variant. A guard also has no conversion to
// bool, because readers would mistake `if (guard)` for held().
static_assert(!std::is_constructible_v<Guard, Client, LeaseKey, std::try_to_lock_t>);
static_assert(!std::is_constructible_v<LeaseGuard, Client, LeaseKey, std::try_to_lock_t>);
static_assert(!HasBool<const Guard&> && !HasBool<const LeaseGuard&>);

// NOLINTBEGIN(bugprone-use-after-move): what a holder says after a move is the point
void expect_no_lease(Guard& guard) {
  EXPECT_FALSE(guard.owns() || guard.held());
  EXPECT_THROW(guard.ensure_held(), LeaseLost);
  EXPECT_TRUE(guard.stop_token().stop_requested());
  EXPECT_EQ(guard.deadline(), Deadline::min());
  EXPECT_EQ(guard.loss(), std::nullopt);
  EXPECT_EQ(guard.token().str(), "");
  EXPECT_TRUE(guard.grants().empty());
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(guard.cancel(), ReleaseOutcome::not_held);
}

void expect_no_fence(const Guard&) {}
void expect_no_fence(const LeaseGuard& guard) { EXPECT_THROW((void)guard.fencing_token(), LeaseLost); }
void expect_no_fence(const SharedLeaseGuard& guard) { EXPECT_THROW((void)guard.fencing_token(), LeaseLost); }
void expect_no_fence(const MultiLeaseGuard& guard) { EXPECT_THROW((void)guard.fencing_token("job"), LeaseLost); }
void expect_no_fence(const SemaphoreGuard& guard) {
  EXPECT_THROW((void)guard.fencing_token(), LeaseLost);
  EXPECT_THROW((void)guard.slot(), LeaseLost);
}

void expect_empty_after_move(Guard& guard) {
  const Guard taken = std::move(guard);
  expect_no_lease(guard);
  EXPECT_EQ(guard.key().str(), "");
  EXPECT_FALSE(guard.last_error().code);
}

using WithoutALease = OneServer;

TEST_F(WithoutALease, ReferenceToTheLeaseOfATemporaryOptionalKeepsIt) {
  const auto& by_star = *client.try_acquire("a").lease();
  auto&& by_value = client.try_acquire<Lease>("b").lease().value();
  ASSERT_TRUE(info("a").held && info("b").held);
  EXPECT_TRUE(by_star.held() && by_value.held());
  EXPECT_THROW((void)*other.try_acquire("a").lease(), std::bad_optional_access);
}

TEST_F(WithoutALease, FailedTryTellsNameAndHolder) {
  const LeaseGuard holder{other, "job", {.label = "nightly run"}};
  const auto check = [](const auto& result) {
    ASSERT_NE(result.busy(), nullptr);
    EXPECT_TRUE(result.busy()->holder.ends_with(" nightly run")) << result.busy()->holder;
    const AcquireError error = thrown_by([&] { result->ensure_held(); });
    EXPECT_EQ(error.code(), Errc::busy);
    EXPECT_TRUE(contains(error.what(), "\"job\""));
    EXPECT_TRUE(contains(error.what(), "nightly run"));
  };
  check(client.try_acquire<Guard>("job"));
  check(client.try_acquire("job"));
  check(client.try_acquire(semaphore("job", {.limit = 2})));
  check(client.try_acquire(shared_lease("job")));
  check(client.try_acquire(multi_lease("a", "job", "z")));
}

TEST_F(WithoutALease, MovedFromGuardIsEmpty) {
  const auto check = [](auto guard) {
    expect_empty_after_move(guard);
    expect_no_fence(guard);
  };
  check(Guard(client, "job"));
  check(LeaseGuard(client, "job"));
  check(SemaphoreGuard(client, "job", {.limit = 2}));
  check(SharedLeaseGuard(client, "job"));
  check(MultiLeaseGuard(client, {"a", "job"}));
  check(testing_support::AsyncCaller(client).hold("job", {}));
}

TEST_F(WithoutALease, MovedFromLeaseIsEmpty) {
  auto lease = client.acquire<Lease>("job");
  const Lease taken = std::move(lease);
  EXPECT_FALSE(lease.held() || lease.loss() || lease.fencing_token());
  EXPECT_EQ(lease.key().str() + lease.token().str(), "");
  EXPECT_EQ(lease.deadline(), Deadline::min());
  EXPECT_EQ(lease.remaining(), 0ms);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  lease.abandon();
  EXPECT_FALSE(lease.last_error().code);
  EXPECT_TRUE(taken.held());
}
// NOLINTEND(bugprone-use-after-move)

TEST_F(WithoutALease, ResultThrowsItsErrorInsteadOfGivingAHolder) {
  const LeaseGuard holder{other, "job"};
  auto result = client.try_acquire("job");
  EXPECT_FALSE(result);
  EXPECT_EQ(thrown_by([&] { (void)result->held(); }).outcome(), AcquireOutcome::busy);
  EXPECT_EQ(thrown_by([&] { (void)*result; }).what(), result.error().detail);
  const std::optional<LeaseGuard> guard = std::move(result).lease();
  EXPECT_FALSE(guard);
}

}  // namespace
}  // namespace redlease::each_backend
