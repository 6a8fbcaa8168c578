#include "redlease/detail/lease/guard_builder.hpp"

#include <fmt/format.h>

#include <chrono>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {

void check_request(Core& core, const TargetView& target, const LeaseOptions& options) {
  (void)checked(options);
  if (target.size == 0) throw std::invalid_argument("redlease: this Target has no name, since it was moved from");
  // The Wait of the first name checks that one, before anything is sent.
  for (std::size_t i = 1; i < target.size; ++i) (void)core.full_name(target.keys[i].str());
  if (target.share.kind == Share::Kind::exclusive) return;
  const std::string_view why = options.min_hold  ? "LeaseOptions::min_hold is for exclusive leases only"
                               : !options.fenced ? "LeaseOptions::fenced = false is for exclusive leases only"
                                                 : core.backend().refusal_of(target.share.kind);
  if (why.empty()) return;
  const std::string_view kind = target.share.kind == Share::Kind::reader ? "shared lease" : "semaphore";
  throw std::invalid_argument(fmt::format("redlease: {} {}: {}", kind, in_quotes(target.keys->str()), why));
}

GuardBuilder::SeveralNames::SeveralNames(const std::stop_token& caller, Deadline until)
    : give_up(until),
      on_stop(caller, [this] { end_waits.request_stop(); }),
      on_loss(lost.get_token(), [this] { end_waits.request_stop(); }) {}

GuardBuilder::GuardBuilder(std::shared_ptr<Core> core, const TargetView& target, const LeaseOptions& options,
                           Millis wait, const std::stop_token& stop, Front front)
    : core_(std::move(core)), target_(target), options_(options), front_(front) {
  if (target.size > 1) several_.emplace(stop, deadline_after(core_->clock.now(), wait));
  wait_.emplace(core_, key(), target_.share, options_, wait, several_ ? several_->end_waits.get_token() : stop);
}

BasicAcquireResult<Guard> GuardBuilder::block() {
  for (;;) {
    wait_->block();
    if (auto result = advance()) return *std::move(result);
  }
}

std::optional<BasicAcquireResult<Guard>> GuardBuilder::advance() {
  if (!wait_->is_granted()) {
    Refusal refusal = wait_->take_refusal();
    wait_.reset();
    std::optional<Unavailable> loss = refusal.outcome == AcquireOutcome::unavailable ? earlier_loss() : std::nullopt;
    if (loss) return *std::move(loss);
    return refusal;
  }
  keep_granted_name();
  wait_.reset();
  if (!several_) return std::move(guard_);

  if (index_ + 1 < target_.size) {
    ++index_;
    const Millis left = std::chrono::ceil<Millis>(time_left(several_->give_up, core_->clock.now()));
    wait_.emplace(core_, key(), target_.share, options_, left, several_->end_waits.get_token());
    return std::nullopt;
  }
  *several_->on_lost_armed = true;  // before the check, so that no loss is missed
  if (std::optional<Unavailable> loss = earlier_loss()) return *std::move(loss);
  return std::move(guard_);
}

void GuardBuilder::keep_granted_name() {
  std::shared_ptr<Notice> notice = make_notice();
  // `new` allocates before the lease is taken. So if memory is short, the Wait still withdraws the grant.
  std::unique_ptr<GuardState> name(new GuardState(wait_->take_lease(), options_, std::move(notice), false));
  name->is_async = front_ == Front::async;
  GuardState* const before = std::exchange(last_, name.get());
  if (before != nullptr) {
    before->next = std::move(name);
  } else {
    guard_ = GuardState::make_guard(std::move(name));
  }
}

std::shared_ptr<Notice> GuardBuilder::make_notice() const {
  if (!several_) return options_.on_lost ? std::make_shared<Notice>(options_.on_lost) : nullptr;
  if (!options_.on_lost) return std::make_shared<Notice>(nullptr, several_->lost);
  const auto once = [armed = several_->on_lost_armed, on_lost = options_.on_lost](LossCause cause) {
    if (armed->exchange(false)) on_lost(cause);
  };
  return std::make_shared<Notice>(once, several_->lost);
}

std::optional<Unavailable> GuardBuilder::earlier_loss() const {
  if (!several_) return std::nullopt;
  const GuardState* at_risk = nullptr;
  for (const GuardState* name = GuardState::of(guard_); name != nullptr; name = name->next.get()) {
    if (name->loss()) {
      const std::string why = name->not_held_error().detail;
      return Unavailable{
          {Errc::lost, why + ". It was lost before all names were acquired, so the others are released"}};
    }
    if (at_risk == nullptr || name->entry.deadline.load() < at_risk->entry.deadline.load()) at_risk = name;
  }
  if (at_risk == nullptr || !several_->lost.stop_requested()) return std::nullopt;
  return Unavailable{
      {Errc::lost, fmt::format("lease {} at {} was lost before all names were acquired: stop_before was reached. The "
                               "others are released",
                               in_quotes(at_risk->lease.context.key.str()), core_->server)}};
}

}  // namespace redlease::inline v0::detail
