// Leader election: run_as_leader(), current_leader() and watch_leader(). The leader is the holder of an ordinary lease,
// and its term is the time for which it holds it.
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <system_error>
#include <utility>

#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/detail/lease/inspect.hpp"
#include "redlease/leader.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// The least time between two acquires of one candidate. Without it, a leader whose work fails at once, for example
// because a resource refuses its fence, would flood the server.
constexpr Millis min_candidacy_interval{100};

void sleep_until(Deadline deadline, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, time_left(deadline, LeaseClock::now()), [] { return false; });
}

// Whether an error that the work has thrown only ends its term. A write whose outcome is unknown may still arrive, so
// the work needs a new fence. And once the term is over, the outage or the stop request that has ended it makes the
// library's calls fail with any code. But after `command_failed`, somebody has to repair the data.
bool ends_only_term(const std::error_code& code, bool is_term_over) noexcept {
  if (code == Errc::lost || code == Errc::unknown_outcome) return true;
  const bool is_from_library = code.category() == make_error_code(Errc::lost).category();
  return is_term_over && is_from_library && code != Errc::command_failed;
}

// Runs the leader's work for one term. Returns true if a loss or a stop request has ended the term, and false if the
// work has finished by itself.
bool lead(LeaseGuard& guard, const std::stop_token& stop, const std::function<void(const LeaseGuard&)>& work) {
  GuardState& state = *GuardState::of(guard);
  std::stop_source term = state.renewer().stop_source(state.entry);
  const std::stop_callback on_stop(stop, [&] { term.request_stop(); });
  const auto is_term_over = [&] { return term.stop_requested() || !guard.held(); };
  if (is_term_over()) {
    (void)guard.cancel();
    return true;
  }
  try {
    work(guard);
  } catch (const LeaseLost&) {
    return true;
  } catch (const std::system_error& error) {
    if (ends_only_term(error.code(), is_term_over())) return true;
    throw;
  }
  if (term.stop_requested()) return true;
  return guard.release() == ReleaseOutcome::not_held;
}

std::optional<Leader> leader_in(const LeaseInfo& info) {
  if (info.holders.empty() || info.released) return std::nullopt;
  const LeaseInfo::Holder& leader = info.holders.front();
  return Leader{leader.label, leader.holder, leader.fence};
}

}  // namespace

void run_as_leader(const Client& client, const LeaseKey& key, LeaseOptions options, const std::stop_token& stop,
                   const std::function<void(const LeaseGuard&)>& work) {
  if (!work) throw std::invalid_argument("redlease: run_as_leader needs work, and this function is empty");
  if (options.wait == Millis(0)) options.wait = forever;
  options.long_lived = true;
  for (;;) {
    const Deadline next = deadline_in(min_candidacy_interval);
    {
      auto term = client.try_acquire(key, options, stop);
      if (term) {
        const bool was_interrupted = lead(*term, stop, work);
        if (!was_interrupted) return;
      } else if (!stop.stop_requested()) {
        throw AcquireError(term.outcome(), term.error());
      }
      if (stop.stop_requested()) return;
    }
    sleep_until(next, stop);
  }
}

Result<std::optional<Leader>> current_leader(const Client& client, const LeaseKey& key) {
  const Result<LeaseInfo> info = inspect_name(client, key, InspectScope::holders);
  if (!info.has_value()) return info.error();
  return leader_in(info.value());
}

void watch_leader(const Client& client, const LeaseKey& key, const std::stop_token& stop,
                  const std::function<void(const std::optional<Leader>&)>& on_change, Millis interval) {
  if (!on_change) throw std::invalid_argument("redlease: watch_leader needs on_change, and this function is empty");
  if (interval < Millis(1) || interval > std::chrono::hours(24))
    throw std::invalid_argument("redlease: the interval of watch_leader must be between 1 ms and 24 h");
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string full_key = core->full_name(key.str());
  std::optional<Leader> known;
  Deadline known_until = Deadline::min();
  for (bool first = true;; first = false) {
    const Deadline sent = LeaseClock::now();
    const Cancellation cancellation{sent + core->call_timeout, stop};
    const Result<LeaseInfo> info =
        core->run([&](Backend& backend) { return backend.inspect(full_key, InspectScope::holders, cancellation); });
    if (stop.stop_requested()) return;
    std::optional<Leader> leader = LeaseClock::now() < known_until ? known : std::nullopt;
    if (info.has_value()) {
      leader = leader_in(info.value());
      known_until = deadline_after(sent, info.value().remaining.value_or(forever));
    } else if (info.error().is_final()) {
      throw std::system_error(info.error().code, info.error().detail);
    }
    const bool has_changed = leader != known;
    known = std::move(leader);
    if (has_changed || first) on_change(known);
    sleep_until(sent + interval, stop);
  }
}

}  // namespace redlease::inline v0
