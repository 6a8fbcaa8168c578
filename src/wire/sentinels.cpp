#include "sentinels.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "../base/address_text.hpp"
#include "../base/helper_names.hpp"
#include "../base/nap.hpp"
#include "../base/out_of_memory.hpp"
#include "../os/poll.hpp"
#include "../os/thread.hpp"
#include "dialer.hpp"
#include "sentinel_query.hpp"
#include "server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

// Between two queries to one sentinel. It grows while the sentinel does not answer.
constexpr Millis min_query_backoff{50}, max_query_backoff{1'000};
// A hung sentinel reports no failover, and no error either, so it is asked again after this time.
constexpr std::chrono::seconds query_interval{30};
// The least time that a new process gives the other sentinels after the first report.
constexpr Millis min_settle_time{50};
// A silent name server must not delay the news of a failover: the last addresses serve instead.
constexpr Millis dns_refresh_timeout{1'000};
constexpr std::size_t max_watchers = 64;

}  // namespace

Sentinels::Sentinels(const Endpoint& group) : group_(group), tracker_(group.sentinels.size()) {
  for (const Endpoint& name : group.sentinels) watchers_.emplace_back().name = &name;
}

Sentinels::~Sentinels() {
  std::list<Watcher> all;  // joins the threads, after the mutex is unlocked
  {
    const MutexLock lock(mutex_);
    all.splice(all.end(), watchers_);
    all.splice(all.end(), retired_);
    for (Watcher& each : all) {
      each.thread.request_stop();
      each.woken.set();
    }
  }
}

void Sentinels::start() {
  for (Watcher& each : watchers_) {
    if (each.thread.joinable()) continue;
    each.thread = start_thread("redlease-watch", [this, &each](const std::stop_token& stop) { watch(each, stop); });
  }
}

Result<Primary> Sentinels::primary(const Limits& limits) {
  timeout_.extend_to(limits);
  const MutexLock lock(mutex_);
  try {
    start();
  } catch (const std::system_error&) {
    if (!primary_) throw;  // the threads that run have named it
  }
  // A sentinel that is cut off from the others may be near, and be the first to answer. It names the former primary.
  while (!settled_) {
    const bool all_tried = std::ranges::all_of(watchers_, &Watcher::tried);
    const Deadline now = LeaseClock::now();
    if (primary_) {
      settled_ = all_tried || now >= settle_at_ || tracker_.has_majority(reports());
      if (settled_ || now >= limits.deadline) break;
    } else if (all_tried) {
      // A query that has timed out may have had less time than this caller allows.
      const auto timed_out = [](const Watcher& each) { return each.error.code == Errc::timed_out; };
      if (now >= limits.deadline || std::ranges::none_of(watchers_, timed_out)) return why_unknown();
    }
    if (limits.stop.stop_requested()) {
      return Error{Errc::cancelled,
                   fmt::format("a stop was requested while {} was asked for the primary", group_.display)};
    }
    if (now >= limits.deadline) {
      return Error{Errc::timed_out,
                   fmt::format("no sentinel of {} named the primary within the limit", group_.display)};
    }
    if (primary_ && settle_at_ == Deadline::max()) {
      settle_at_ = deadline_after(now, std::max<LeaseClock::duration>((limits.deadline - now) / 4, min_settle_time));
    }
    changed_.wait_for(mutex_, limits.stop, slice(std::min(limits.deadline, settle_at_)),
                      [this, seen = results_]() REDLEASE_REQUIRES(mutex_) { return results_ != seen; });
  }
  // It was given up because it has become a replica, but no sentinel has named another server yet.
  if (primary_->given_up.stop_requested()) primary_->given_up = std::stop_source();
  return *primary_;
}

std::optional<Error> Sentinels::verify(const Primary& primary, Connection& connection, const Limits& limits) {
  const auto run_id = query_primary(connection, limits);
  const MutexLock lock(mutex_);
  if (!run_id.has_value()) {
    if (run_id.error().code == Errc::not_ready && is_current(primary)) tracker_.on_failure(LeaseClock::now());
    return run_id.error();
  }
  if (is_current(primary) && tracker_.on_connected(run_id.value(), reports(), LeaseClock::now())) return std::nullopt;
  return Error{
      Errc::not_ready,
      fmt::format("the sentinels have not confirmed that the server now at {} is the primary; nothing was executed. "
                  "If no failover is going on, check that they run and reach it",
                  connection.server())};
}

void Sentinels::on_failure(const Primary& primary, const Error& error) noexcept {
  const MutexLock lock(mutex_);
  // A server that is loading, is full or refuses our login may still be the primary.
  const bool unreachable = error.code == Errc::connect_failed || error.code == Errc::connection_closed ||
                           error.code == Errc::timed_out || error.code == Errc::resolve_failed;
  if (unreachable && is_current(primary)) tracker_.on_failure(LeaseClock::now());
  for (const Watcher& each : watchers_) each.woken.set();
}

bool Sentinels::is_current(const Primary& primary) const noexcept {
  return primary.endpoint.host == tracker_.current()->host && primary.endpoint.port == tracker_.current()->port;
}

std::vector<SentinelReport> Sentinels::reports() const {
  std::vector<SentinelReport> all;
  for (const Watcher& each : watchers_) {
    if (each.report) all.push_back(*each.report);
  }
  return all;
}

Error Sentinels::why_unknown() const {
  std::string reasons;
  std::error_code code = watchers_.front().error.code;
  for (const Watcher& each : watchers_) {
    if (!reasons.empty()) reasons += "; ";
    reasons += each.error.detail;
    // One sentinel that may come back is reason enough to go on waiting.
    if (is_passing(each.error.code)) code = each.error.code;
  }
  return {code, fmt::format("no sentinel names the primary {}: {}", in_quotes(group_.primary), reasons)};
}

void Sentinels::watch(Watcher& watcher, const std::stop_token& stop) noexcept {
  for (Millis backoff{};;) {
    watcher.woken.clear();
    if (stop.stop_requested()) return;
    const Deadline begun = LeaseClock::now();
    backoff = std::clamp(backoff * 2, min_query_backoff, max_query_backoff);
    try {
      // Resolved before each query: an address that has left the name may be another group's now.
      const Millis dns_timeout = watcher.address ? dns_refresh_timeout : timeout_.get();
      auto addresses = watcher.address && !watcher.tried
                           ? std::vector<Endpoint>{*watcher.address}
                           : resolve_sentinels(*watcher.name, {deadline_in(dns_timeout), stop});
      if (!addresses.has_value()) {
        on_error(watcher, addresses.error());
      } else if (!assign(watcher, std::move(addresses).value(), stop)) {
        return;
      } else if (query(watcher, stop)) {
        backoff = min_query_backoff;
      }
    } catch (const std::system_error&) {
      on_error(watcher, Error{Errc::connect_failed, "no thread or fd"});  // short enough not to allocate
    } catch (const std::exception&) {
      on_error(watcher, {OutOfMemory().code, out_of_memory});
    }
    nap({deadline_after(begun, backoff), stop});
  }
}

// Gives one of the addresses to this watcher, and starts watchers for those that have none. False: its thread must end.
bool Sentinels::assign(Watcher& watcher, std::vector<Endpoint> addresses, const std::stop_token& stop) {
  const MutexLock lock(mutex_);
  if (stop.stop_requested()) return false;
  retired_.clear();  // their threads need the mutex no more
  for (const Watcher& other : watchers_) {
    if (&other == &watcher || other.name != watcher.name || !other.address) continue;
    std::erase_if(addresses, [&](const Endpoint& each) { return each.host == other.address->host; });
  }
  if (addresses.empty()) {
    const auto self = std::ranges::find_if(watchers_, [&](const Watcher& each) { return &each == &watcher; });
    retired_.splice(retired_.end(), watchers_, self);
    return false;
  }
  watcher.address = std::move(addresses.front());
  for (std::size_t i = 1; i < addresses.size() && watchers_.size() < max_watchers; ++i) {
    Watcher& added = watchers_.emplace_back();
    added.name = watcher.name;
    added.address = std::move(addresses[i]);
  }
  if (addresses.size() > 1) start();
  return true;
}

// Asks for the primary, and returns when it is time to ask again. False: there was no report.
bool Sentinels::query(Watcher& watcher, const std::stop_token& stop) {
  const Limits limits{deadline_in(timeout_.get()), stop};
  auto opened = Dialer(*watcher.address).open(limits);
  auto report = opened.has_value() ? query_sentinel(*opened.value(), group_.primary, limits) : opened.error();
  if (!report.has_value()) {
    Error error = report.error();
    if (error.code == Errc::denied && !watcher.name->credential_cache) {
      error.detail += watcher.name->password
                          ? ". Sentinels have users of their own: see sentinel_password in the URL"
                          : ". A sentinel has a login of its own: add ?sentinel_password=… to the URL";
    }
    on_error(watcher, std::move(error));
    return false;
  }
  on_report(watcher, std::move(report).value());
  listen(watcher, *opened.value(), stop);
  return true;
}

// Returns when the sentinel reports a failover of this primary, when it falls silent, and after on_failure().
void Sentinels::listen(Watcher& watcher, Connection& connection, const std::stop_token& stop) const noexcept {
  const Deadline until = deadline_in(query_interval);
  for (Deadline now = LeaseClock::now(); now < until && !stop.stop_requested(); now = LeaseClock::now()) {
    while (const Reply* message = connection.hear({Deadline::min(), {}})) {
      if (is_failover_of(*message, group_.primary)) return;
    }
    if (connection.dead()) return;
    pollfd polled[]{{connection.descriptor(), POLLIN, 0}, {watcher.woken.descriptor(), POLLIN, 0}};
    (void)poll_for(polled, until - now);
    if (polled[1].revents != 0) return;
  }
}

void Sentinels::on_error(Watcher& watcher, Error error) noexcept {
  const MutexLock lock(mutex_);
  watcher.report.reset();
  watcher.error = std::move(error);
  count_result(watcher);
}

void Sentinels::on_report(Watcher& watcher, SentinelReport report) {
  // Without ids, all addresses of a name may be one sentinel's.
  if (report.sentinel_id.empty()) report.sentinel_id = watcher.name->display;
  const MutexLock lock(mutex_);
  SentinelReport& latest = watcher.report.emplace(std::move(report));
  if (watcher.sentinel_id.empty() || tracker_.majority_agrees(latest, reports())) {
    watcher.sentinel_id = latest.sentinel_id;
  }
  latest.newcomer = latest.sentinel_id != watcher.sentinel_id;
  tracker_.on_reports(reports(), LeaseClock::now());
  if (tracker_.current() && !(primary_ && is_current(*primary_))) {
    Primary next{group_};
    next.endpoint.sentinels.clear();
    next.endpoint.host = tracker_.current()->host;
    next.endpoint.port = tracker_.current()->port;
    next.endpoint.display = display_of(next.endpoint);
    if (primary_) primary_->given_up.request_stop();
    primary_ = std::move(next);
  }
  count_result(watcher);
}

void Sentinels::count_result(Watcher& watcher) noexcept {
  watcher.tried = true;
  ++results_;
  changed_.notify_all();
}

}  // namespace redlease::inline v0::detail
