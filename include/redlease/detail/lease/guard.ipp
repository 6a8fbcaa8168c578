// The members of the public class Guard. Most of them walk its list of GuardState, which has one element for each name.
// A callback may call them while the owner moves the guard, so each reads `first_` only once.
#include "redlease/guard.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "redlease/detail/background/notifier.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/lease/guard_builder.hpp"
#include "redlease/detail/lease/guard_end.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// Returns the state of a guard's first name. Throws LeaseLost if it has none.
const GuardState& first_name_of(const Guard& guard) {
  const GuardState* const first = GuardState::of(guard);
  if (first == nullptr) throw LeaseLost(why_not_held(first));
  return *first;
}

bool are_all_held(const GuardState& first) noexcept { return first.index ? first.index->are_all_held() : first.held(); }

// Ends a guard for its destructor or an assignment, and releases its leases unless that is to be queued. Returns false
// if a callback has taken the guard's state away.
bool end_guard(GuardState& first) noexcept {
  const GuardEnd end(first);
  if (end.is_state_gone()) return false;
  // The release must follow the pending asynchronous calls, which may take far longer than a destructor should.
  if (!first.in_forked_child() && first.lease.calls.are_pending()) {
    for (GuardState* name = &first; name != nullptr; name = name->next.get()) name->queues_release = true;
  }
  if (!first.queues_release && !first.in_forked_child()) (void)release_all(first, ReleasedBy::destructor);
  end.call_missed_on_lost();
  return !end.is_state_gone();
}

// Destroys the state of a guard that has ended, or queues the releases that are still to be sent.
void dispose_of_names(std::unique_ptr<GuardState> rest) noexcept {
  while (rest) {
    std::unique_ptr<GuardState> name = std::move(rest);
    rest = std::move(name->next);
    if (name->in_forked_child()) {
      LeaseContext& context = name->lease.context;
      leak_inherited(std::move(name), context);
    } else if (name->queues_release) {
      queue_release(std::move(name), /*group=*/nullptr);
    }
  }
}

}  // namespace

Guard::Guard(const Client& client, TargetView target, const LeaseOptions& options, const std::stop_token& stop) {
  check_request(*Core::of(client), target, options);
  auto result =
      GuardBuilder(Core::of(client), target, options, wait_limit(options), stop, GuardBuilder::Front::blocking).block();
  first_ = GuardState::take(*result).release();
}

Guard::Guard(std::unique_ptr<GuardState> first) noexcept : first_(first.release()) {}
Guard::Guard(Guard&& other) noexcept : Guard(GuardState::take(other)) {}

// The callbacks of the old leases run before the new ones move in. Otherwise a callback that releases this guard would
// release the new leases.
Guard& Guard::operator=(Guard&& other) noexcept {
  if (&other == this) return *this;
  if (const GuardState* const first = first_) stop_work(*first);
  Guard incoming(std::move(other));
  if (GuardState* const first = first_) {
    if (!end_guard(*first)) return *this;  // on_lost may have destroyed this guard, so `incoming` is released
  }
  const Guard before(std::move(*this));  // its destructor disposes of the old state when this function returns
  first_ = GuardState::take(incoming).release();
  return *this;
}

Guard::~Guard() {
  // This is a loop because a callback may assign new leases to this guard.
  while (GuardState* const first = first_) {
    if (end_guard(*first)) dispose_of_names(GuardState::take(*this));
  }
}

bool Guard::owns() const& noexcept {
  const GuardState* const first = first_;
  return first != nullptr && first->is_owned();
}

bool Guard::held() const& noexcept {
  const GuardState* const first = first_;
  return first != nullptr && are_all_held(*first);
}

void Guard::ensure_held() const& {
  const GuardState& first = first_name_of(*this);
  if (are_all_held(first)) return;
  throw LeaseLost(why_not_held(&first));
}

void Guard::report_progress() const noexcept {
  GuardState* const first = first_;
  if (first == nullptr || !first->entry.progress.has_timeout()) return;
  const Deadline now = first->lease.now();
  for (GuardState* name = first; name != nullptr; name = name->next.get()) name->entry.progress.report(now);
}

std::stop_token Guard::stop_token() const& noexcept {
  GuardState* const first = first_;
  if (first != nullptr && first->is_owned() && !first->in_forked_child())
    return first->renewer().stop_source(first->entry).get_token();
  std::stop_source stopped;
  stopped.request_stop();
  return stopped.get_token();
}

Deadline Guard::deadline() const& noexcept {
  const GuardState* const first = first_;
  Deadline earliest = first != nullptr ? Deadline::max() : Deadline::min();
  for (const GuardState* name = first; name != nullptr; name = name->next.get())
    earliest = std::min(earliest, name->entry.deadline.load());
  return earliest;
}

std::optional<LossCause> Guard::loss() const& noexcept {
  const GuardState* const first = first_;
  if (first != nullptr && first->index && first->index->are_all_held()) return std::nullopt;
  for (const GuardState* name = first; name != nullptr; name = name->next.get()) {
    if (const auto cause = name->loss()) return cause;
  }
  return std::nullopt;
}

const LeaseKey& Guard::key() const noexcept {
  const GuardState* const first = first_;
  return first != nullptr ? first->lease.context.key : no_key();
}

const std::string& Guard::full_key() const noexcept {
  const GuardState* const first = first_;
  return first != nullptr ? first->lease.context.full_key() : no_key().str();
}

const OwnerToken& Guard::token() const& noexcept {
  const GuardState* const first = first_;
  return first != nullptr ? first->lease.token : no_token();
}

std::uint64_t Guard::fence_of(const LeaseKey* key) const {
  const GuardState& first = first_name_of(*this);
  if (!first.lease.fenced) {
    throw std::logic_error(
        fmt::format("redlease: lease {} has no fencing token, since it was acquired with fenced = false",
                    in_quotes(first.lease.context.key.str())));
  }
  if (key == nullptr || first.lease.context.key == *key) return to_integer(first.lease.fence);
  if (const GuardState* const name = first.index ? first.index->find(*key) : nullptr)
    return to_integer(name->lease.fence);
  throw std::invalid_argument(fmt::format("redlease: {} is none of this guard's names", in_quotes(key->str())));
}

std::vector<Guard::Grant> Guard::grants() const& {
  std::vector<Grant> all;
  for (const GuardState* name = first_; name != nullptr; name = name->next.get()) {
    const LeaseState& lease = name->lease;
    all.push_back(
        {.key = lease.context.key,
         .token = lease.token,
         .fence = to_integer(lease.public_fence().value_or(FencingToken{0})),
         .slot = has_slot(share_of(lease.token.str())) ? std::optional<std::uint32_t>(lease.slot) : std::nullopt,
         .deadline = name->entry.deadline,
         .loss = name->loss(),
         .full_key = lease.context.full_key()});
  }
  return all;
}

ReleaseOutcome Guard::release() noexcept {
  GuardState* const first = first_;
  if (first == nullptr) return ReleaseOutcome::not_held;
  const bool was_released = first->released;
  // Callbacks that release each other's guards must not wait for each other.
  if (was_released && Notifier::is_callback_thread()) return ReleaseOutcome::not_held;
  const GuardEnd end(*first);
  if (end.is_state_gone()) return ReleaseOutcome::not_held;
  // If a callback has made the release meanwhile, last_error() keeps the result of that one.
  if (!was_released && first->released) return ReleaseOutcome::not_held;
  const ReleaseOutcome outcome = release_all(*first, ReleasedBy::call);
  end.call_missed_on_lost();
  return outcome;
}

ReleaseOutcome Guard::cancel() noexcept {
  waive_min_hold(*this);
  return release();
}

const Error& Guard::last_error() const& noexcept {
  for (const GuardState* name = first_; name != nullptr; name = name->next.get()) {
    if (name->lease.error().code) return name->lease.error();
  }
  return no_error();
}

}  // namespace redlease::inline v0
