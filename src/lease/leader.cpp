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

#include "../base/error_table.hpp"
#include "core.hpp"
#include "redlease/leader.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// A term that ends at once, for example because a resource refuses its fence, must not flood the server.
constexpr Millis min_candidacy_interval{100};

void sleep_until(Deadline deadline, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, time_left(deadline, LeaseClock::now()), [] { return false; });
}

// True: the term has ended by a loss.
bool lead(LeaseGuard& guard, const std::stop_token& stop,
          const std::function<void(std::stop_token, FencingToken)>& work) {
  std::stop_source term;
  const auto end_term = [&] { term.request_stop(); };
  const std::stop_callback on_stop(stop, end_term), on_loss(guard.stop_token(), end_term);
  try {
    if (!term.stop_requested()) work(term.get_token(), guard.fencing_token());
  } catch (const LeaseLost&) {
    return true;
  }
  return guard.stop_token().stop_requested() || guard.release() == ReleaseOutcome::not_held;
}

std::optional<Leader> leader_in(const LeaseInfo& info) {
  if (!info.held || info.given_back) return std::nullopt;
  // Beside a foreign holder, the name's fence is that of a former leader.
  return Leader{info.label, info.holder, info.holders.empty() ? info.fence : info.holders.front().fence};
}

}  // namespace

void run_as_leader(Client& client, const LeaseKey& key, LeaseOptions options, const std::stop_token& stop,
                   const std::function<void(std::stop_token, FencingToken)>& work) {
  if (!work) throw std::invalid_argument("redlease: run_as_leader needs work, and this function is empty");
  if (options.wait == Millis(0)) options.wait = forever;
  for (;;) {
    const Deadline next = deadline_in(min_candidacy_interval);
    std::optional<LeaseGuard> guard;
    try {
      guard.emplace(client, key, options, stop);
    } catch (const AcquireError& error) {
      // Even a wait without a limit ends if its grant is read too late.
      if (!stop.stop_requested() && (options.wait != forever || is_final(error.code()))) throw;
    }
    if ((guard && !lead(*guard, stop, work)) || stop.stop_requested()) return;
    guard.reset();
    sleep_until(next, stop);
  }
}

Result<std::optional<Leader>> current_leader(Client& client, const LeaseKey& key) {
  const Result<LeaseInfo> info = client.inspect(key);
  if (!info.has_value()) return info.error();
  return leader_in(info.value());
}

void watch_leader(Client& client, const LeaseKey& key, const std::stop_token& stop,
                  const std::function<void(const std::optional<Leader>&)>& on_change, Millis interval) {
  if (!on_change) throw std::invalid_argument("redlease: watch_leader needs on_change, and this function is empty");
  if (interval < Millis(1) || interval > std::chrono::hours(24))
    throw std::invalid_argument("redlease: the interval of watch_leader must be between 1 ms and 24 h");
  const std::shared_ptr<Core> core = LeaseMaker::core(client);
  const std::string full_key = full_name(*core, key.str());
  std::optional<Leader> known;
  Deadline known_until = Deadline::min();
  for (bool first = true;; first = false) {
    const Deadline sent = LeaseClock::now();
    const Result<LeaseInfo> info = core->store->inspect(full_key, {sent + core->call_timeout, stop});
    if (stop.stop_requested()) return;
    std::optional<Leader> leader = LeaseClock::now() < known_until ? known : std::nullopt;
    if (info.has_value()) {
      leader = leader_in(info.value());
      known_until = deadline_after(sent, info.value().remaining.value_or(forever));
    } else if (is_final(info.error().code)) {
      throw std::system_error(info.error().code, info.error().detail);
    }
    if (std::exchange(known, leader) != leader || first) on_change(known);
    sleep_until(sent + interval, stop);
  }
}

}  // namespace redlease::inline v0
