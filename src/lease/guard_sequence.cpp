#include "guard_sequence.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "../base/helper_names.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::inline v0::detail {
namespace {

std::string_view share_refusal(Core& core, const Share& share, const LeaseOptions& options) {
  if (share.kind == Share::Kind::exclusive) return {};
  if (share.limit < 1 || share.limit > Share::max_limit) return "the limit must be between 1 and 1,000,000";
  if (share.permits < 1) return "permits must be at least 1";
  if (share.permits > share.limit) return "more permits than the limit could never be granted";
  if (options.min_hold) return "LeaseOptions::min_hold is for exclusive leases only";
  return core.backend().refusal_of(share.kind);
}

std::vector<LeaseGuard> guards_or_throw(BasicAsyncResult<GuardSet<LeaseGuard>> result) {
  if (result.outcome() != AcquireOutcome::acquired) throw AcquireError(result.outcome(), result.error());
  auto set = std::move(result).guard();
  return std::move(GuardAccess::list(*set));
}

}  // namespace

// All names have the same prefix, so this is also the order of their keys, on which all Clients agree.
void prepare_request(Core& core, Wanted& wanted, const LeaseOptions& options) {
  if (wanted.keys.empty()) throw std::invalid_argument("redlease: a guard needs at least one name");
  for (const LeaseKey& key : wanted.keys) (void)full_name(core, key.str());
  std::ranges::sort(wanted.keys);
  if (const auto twice = std::ranges::adjacent_find(wanted.keys); twice != wanted.keys.end()) {
    throw std::invalid_argument(
        fmt::format("redlease: the name {} is given twice, and would wait for itself", in_quotes(twice->str())));
  }
  if (const std::string_view why = share_refusal(core, wanted.share, options); !why.empty()) {
    const std::string_view kind = wanted.share.kind == Share::Kind::reader ? "shared lease" : "semaphore";
    throw std::invalid_argument(fmt::format("redlease: {} {}: {}", kind, in_quotes(wanted.keys.front().str()), why));
  }
}

void waive_min_hold(GuardSet<LeaseGuard>& guards) noexcept {
  for (const LeaseGuard& guard : GuardAccess::list(guards)) LeaseMaker::state(guard)->min_hold = {};
}

template <class Guard>
GuardSequence<Guard>::GuardSequence(std::shared_ptr<Core> core, const Wanted& wanted, const LeaseOptions& options,
                                    std::stop_source stop)
    : core_(std::move(core)),
      wanted_(wanted),
      options_(options),
      give_up_(deadline_after(core_->clock.now(), options.wait)),
      stop_(std::move(stop)),
      lost_(wanted.keys.size() > 1 ? std::stop_source() : std::stop_source(std::nostopstate)),
      on_loss_(lost_.get_token(), [this] { stop_.request_stop(); }) {
  if (lost_.stop_possible() && options.on_lost) on_lost_armed_ = std::make_shared<std::atomic<bool>>(false);
  guards_.reserve(wanted.keys.size());
  begin_wait(options.wait);
}

template <class Guard>
GuardSequence<Guard>::~GuardSequence() {
  if (wait_) wait_->on_exception();
  for (const Guard& guard : guards_) LeaseMaker::state(guard)->min_hold = {};  // no work has begun
}

template <class Guard>
void GuardSequence<Guard>::begin_wait(Millis limit) {
  AcquireSpec spec(core_, wanted_.keys[guards_.size()], options_);
  spec.share = wanted_.share;
  wait_.emplace(std::move(spec), limit, stop_.get_token());
}

template <class Guard>
std::shared_ptr<Notice> GuardSequence<Guard>::make_notice() const {
  if (!options_.on_lost && !lost_.stop_possible()) return nullptr;
  if (!on_lost_armed_) return std::make_shared<Notice>(options_.on_lost, lost_);
  const auto once = [armed = on_lost_armed_, on_lost = options_.on_lost](LossCause cause) {
    if (armed->exchange(false)) on_lost(cause);
  };
  return std::make_shared<Notice>(once, lost_);
}

template <class Guard>
auto GuardSequence<Guard>::advance() -> std::optional<Outcome> {
  using Next = std::optional<Outcome>;
  Next failure = wait_->result(BlockingGuard<Guard> ? LateGrant::withdraw : LateGrant::keep)
                     .match(
                         [this](Lease lease) -> Next {
                           guards_.push_back(LeaseMaker::as<Guard>(LeaseMaker::guard(lease, options_, make_notice())));
                           return std::nullopt;
                         },
                         [this](const Busy& busy) -> Next {
                           return Outcome(busy, busy_error(busy, *core_, wait_->spec().key, wanted_.share));
                         },
                         [](Claim claim) -> Next {  // dropping the claim withdraws it
                           return Unknown{{Errc::unknown_outcome, claim.error().detail}};
                         },
                         [this](Unavailable unavailable) -> Next {
                           if (Next loss = earlier_loss()) return loss;
                           return Outcome(std::move(unavailable));
                         });
  wait_.reset();
  if (failure) return failure;
  if (guards_.size() < wanted_.keys.size()) {
    begin_wait(std::chrono::ceil<Millis>(time_left(give_up_, core_->clock.now())));
    return std::nullopt;
  }
  if (on_lost_armed_) *on_lost_armed_ = true;  // before the check, so that no loss is missed
  if (Next loss = earlier_loss()) return loss;
  return GuardAccess::make<GuardSet<Guard>>(std::move(guards_));
}

template <class Guard>
auto GuardSequence<Guard>::earlier_loss() const -> std::optional<Outcome> {
  if (!lost_.stop_possible()) return std::nullopt;
  auto lost = std::ranges::find_if(guards_, [](const Guard& guard) { return guard.loss().has_value(); });
  if (lost == guards_.end() && !lost_.stop_requested()) return std::nullopt;
  if (lost == guards_.end())
    lost = std::ranges::min_element(guards_, {}, [](const Guard& guard) { return guard.deadline(); });
  const std::optional<LossCause> cause = lost->loss();
  return Unavailable{
      {Errc::lost, fmt::format("lease {} at {} was lost before all names were acquired: {}. The others are given back",
                               in_quotes(lost->key().str()), core_->store->server(),
                               cause ? how(*cause) : "stop_before was reached")}};
}

template class GuardSequence<AsyncGuard>;

BasicAsyncResult<GuardSet<LeaseGuard>> acquire_guard_set(Client& client, Wanted wanted, const LeaseOptions& options,
                                                         const std::stop_token& stop,
                                                         const std::function<void(const LeaseKey&)>& on_wait) {
  const std::shared_ptr<Core> core = LeaseMaker::core(client);
  prepare_request(*core, wanted, checked(options));
  std::stop_source cancel;
  const std::stop_callback on_stop(stop, [&] { cancel.request_stop(); });
  GuardSequence<LeaseGuard> sequence(core, wanted, options, cancel);
  for (;;) {
    if (on_wait) on_wait(sequence.wait().spec().key);
    sequence.wait().block();
    if (auto outcome = sequence.advance()) return *std::move(outcome);
  }
}

std::vector<LeaseGuard> acquire_guards(Client& client, Wanted wanted, const LeaseOptions& options,
                                       const std::stop_token& stop) {
  return guards_or_throw(acquire_guard_set(client, std::move(wanted), options, stop));
}

std::vector<LeaseGuard> try_acquire_guards(Client& client, Wanted wanted, LeaseOptions options) {
  options.wait = std::min(options.wait, Millis(0));
  auto result = acquire_guard_set(client, std::move(wanted), options, {});
  if (result.outcome() == AcquireOutcome::busy) return {};
  return guards_or_throw(std::move(result));
}

std::optional<SemaphoreSlot> semaphore_slot(const LeaseGuard& guard) {
  const Share share = share_of(guard.token().str());
  if (share.kind != Share::Kind::semaphore || share.permits != 1) return std::nullopt;
  return SemaphoreSlot{LeaseMaker::state(guard)->slot, guard.fencing_token()};
}

std::optional<SemaphoreSlot> semaphore_slot(const AsyncGuard& guard) { return semaphore_slot(LeaseMaker::base(guard)); }

void throw_unknown_name(const LeaseKey& key) {
  throw std::invalid_argument(fmt::format("redlease: {} is none of this guard's names", in_quotes(key.str())));
}

}  // namespace redlease::inline v0::detail
