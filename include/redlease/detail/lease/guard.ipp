// The members of the public class Guard. Most of them walk its list of GuardState, which has one element for each name.
#include "redlease/guard.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/lease/guard_builder.hpp"

namespace redlease::inline v0 {
using namespace detail;

Guard::Guard(const Client& client, TargetView target, const LeaseOptions& options, const std::stop_token& stop) {
  check_request(*Core::of(client), target, options);
  auto result =
      GuardBuilder(Core::of(client), target, options, wait_limit(options), stop, GuardBuilder::Front::blocking).block();
  first_ = std::move(result->first_);
}

Guard::Guard(std::unique_ptr<GuardState> first) noexcept : first_(std::move(first)) {}
Guard::Guard(Guard&&) noexcept = default;

Guard& Guard::operator=(Guard&& other) noexcept {
  if (&other == this) return *this;
  // The work is stopped before the move, so that stop callbacks still find the old lease in this guard.
  stop_work(*this);
  const Guard before(std::move(*this));  // its destructor releases the old leases when this function returns
  first_ = std::move(other.first_);
  return *this;
}

Guard::~Guard() {
  if (!first_) return;
  stop_work(*this);
  const MissedOnLost missed_on_lost(*this);
  if (first_ && !first_->queues_release && !first_->in_forked_child())
    (void)release_all(*first_, ReleasedBy::destructor);
  missed_on_lost.call();
  while (first_) {
    std::unique_ptr<GuardState> name = std::move(first_);
    first_ = std::move(name->next);
    if (name->in_forked_child()) {
      LeaseContext& context = name->lease.context;
      leak_inherited(std::move(name), context);
    } else if (name->queues_release) {
      queue_release(std::move(name), /*group=*/nullptr);
    }
  }
}

bool Guard::owns() const& noexcept { return first_ && !first_->released; }

bool Guard::held() const& noexcept {
  for (const GuardState* name = first_.get(); name != nullptr; name = name->next.get()) {
    if (!name->held()) return false;
  }
  return first_ != nullptr;
}

void Guard::ensure_held() const& {
  if (!first_) (void)fence_of(nullptr);  // throws a LeaseLost that says why this guard has no lease
  for (const GuardState* name = first_.get(); name != nullptr; name = name->next.get()) {
    if (!name->held()) throw LeaseLost({Errc::lost, with_sentence(name->not_held_error().detail, "Stop the work")});
  }
}

void Guard::report_progress() const noexcept {
  if (!first_ || !first_->entry.progress.has_timeout()) return;
  const Deadline now = first_->lease.now();
  for (GuardState* name = first_.get(); name != nullptr; name = name->next.get()) name->entry.progress.report(now);
}

std::stop_token Guard::stop_token() const& noexcept {
  if (owns() && !first_->in_forked_child()) return first_->renewer().stop_source(first_->entry).get_token();
  std::stop_source stopped;
  stopped.request_stop();
  return stopped.get_token();
}

Deadline Guard::deadline() const& noexcept {
  Deadline earliest = first_ ? Deadline::max() : Deadline::min();
  for (const GuardState* name = first_.get(); name != nullptr; name = name->next.get())
    earliest = std::min(earliest, name->entry.deadline.load());
  return earliest;
}

std::optional<LossCause> Guard::loss() const& noexcept {
  for (const GuardState* name = first_.get(); name != nullptr; name = name->next.get()) {
    if (const auto cause = name->loss()) return cause;
  }
  return std::nullopt;
}

const LeaseKey& Guard::key() const noexcept { return first_ ? first_->lease.context.key : no_key(); }

const std::string& Guard::full_key() const noexcept {
  return first_ ? first_->lease.context.full_key() : no_key().str();
}

const OwnerToken& Guard::token() const& noexcept { return first_ ? first_->lease.token : no_token(); }

std::uint64_t Guard::fence_of(const LeaseKey* key) const {
  if (!first_) throw LeaseLost({Errc::lost, "this guard has no lease, since it was moved from"});
  if (!first_->lease.fenced) {
    throw std::logic_error(
        fmt::format("redlease: lease {} has no fencing token, since it was acquired with fenced = false",
                    in_quotes(first_->lease.context.key.str())));
  }
  for (const GuardState* name = first_.get(); name != nullptr; name = name->next.get()) {
    if (key == nullptr || name->lease.context.key == *key) return to_integer(name->lease.fence);
  }
  throw std::invalid_argument(fmt::format("redlease: {} is none of this guard's names", in_quotes(key->str())));
}

std::vector<Guard::Grant> Guard::grants() const& {
  std::vector<Grant> all;
  for (const GuardState* name = first_.get(); name != nullptr; name = name->next.get()) {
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
  if (!first_) return ReleaseOutcome::not_held;
  const bool released_by_callback = !stop_work(*this);
  if (released_by_callback) return ReleaseOutcome::not_held;
  const MissedOnLost missed_on_lost(*this);
  const ReleaseOutcome outcome = release_all(*first_, ReleasedBy::call);
  missed_on_lost.call();
  return outcome;
}

ReleaseOutcome Guard::cancel() noexcept {
  waive_min_hold(*this);
  return release();
}

const Error& Guard::last_error() const& noexcept {
  for (const GuardState* name = first_.get(); name != nullptr; name = name->next.get()) {
    if (name->lease.error().code) return name->lease.error();
  }
  return no_error();
}

}  // namespace redlease::inline v0
