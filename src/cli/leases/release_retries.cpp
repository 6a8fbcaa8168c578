#include "cli/leases/release_retries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "cli/base/flags.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/stop_on_signal.hpp"

namespace redlease::cli {
namespace {

// wait_for_retries() checks this often whether the release has succeeded or a signal has arrived. It does not use a
// thread to listen for signals, because starting one can fail, and the tool must exit with its command's status even
// then.
constexpr Millis poll_interval{20};

}  // namespace

ReleaseRetries::Report ReleaseRetries::release(const std::function<ReleaseOutcome()>& first_try, Deadline until) {
  {
    // Forget the Client's earlier events. They were about other owner tokens, such as that of an acquire which got no
    // reply.
    const std::scoped_lock lock(mutex_);
    failed_.clear();
    withdrawn_.clear();
    is_refused_ = false;
  }
  const ReleaseOutcome outcome = first_try();
  wait_for_retries(until);
  const bool has_given_up = is_retrying();
  const std::scoped_lock lock(mutex_);
  return {.first_try = outcome, .may_be_held = has_given_up || is_refused_};
}

void ReleaseRetries::wait_for_retries(Deadline until) const {
  const auto time_left = std::chrono::ceil<Millis>(std::max(until, LeaseClock::now()) - LeaseClock::now());
  if (!is_retrying() || time_left < poll_interval) return;
  StopOnSignal::block();
  if (StopOnSignal::has_come()) return;
  std::unique_lock lock(mutex_);
  const std::string reason = reason_;
  lock.unlock();
  context_.printer().remark(
      fmt::format("the release is repeated for up to {}, or until a signal comes: {}", show(time_left), reason));
  while (is_retrying()) {
    if (LeaseClock::now() >= until || StopOnSignal::has_come()) return;
    std::this_thread::sleep_for(poll_interval);
  }
  context_.printer().remark("the server has confirmed the repeated release");
}

bool ReleaseRetries::is_retrying() const {
  const std::scoped_lock lock(mutex_);
  return !std::ranges::includes(withdrawn_, failed_);
}

// The Client retries a release on another thread, so the retry's success may be reported before the first try's
// failure. Both are therefore collected, in withdrawn_ and failed_, and is_retrying() compares the two sets.
void ReleaseRetries::on_event(const Event& event) noexcept {
  if (event.kind == Event::Kind::withdrawn) {
    const std::scoped_lock lock(mutex_);
    withdrawn_.emplace(event.key);
    return;
  }
  // If the server has said that the lease is lost, there is nothing left to release.
  if (event.kind != Event::Kind::release_failed || event.error == nullptr || event.error->code == Errc::lost) return;
  const std::scoped_lock lock(mutex_);
  if (event.error->is_final()) {
    is_refused_ = true;
    return;
  }
  failed_.emplace(event.key);
  reason_ = user_message(*event.error);
}

}  // namespace redlease::cli
