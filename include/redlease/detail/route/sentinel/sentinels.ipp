#include "redlease/detail/route/sentinel/sentinels.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <mutex>
#include <string_view>
#include <system_error>

#include "redlease/detail/base/address_text.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/number.hpp"
#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/sentinel/sentinel_query.hpp"

namespace redlease::inline v0::detail {
namespace {

// The bounds of the pause between two queries to one sentinel. The pause grows while the sentinel does not reply.
constexpr Millis min_query_backoff{50};
constexpr Millis max_query_backoff{1'000};
// A hung sentinel reports no failover, and no error either, and a host name may move to other sentinels. So a
// connection is replaced after this time. With its jitter, that is within 30 s.
constexpr std::chrono::seconds sentinel_connection_lifetime{24};
// Behind a load balancer, our one sentinel may be outdated, and only a new connection can reach another. So if we hear
// no majority and have to ask again, the connection is replaced after a random time between these two.
constexpr Millis min_stay_without_majority{2'000};
constexpr Millis max_stay_without_majority{6'000};
// An open connection that has not replied within this time may be dead, and is replaced.
constexpr Millis repeated_query_timeout{2'000};
// After the first sentinel has named the primary, a new Client allows the others at least this long to reply.
constexpr Millis min_discovery_time{50};
// A repeated DNS lookup gets only this much time, and then the previous addresses are used. A name server that hangs
// must not keep us from learning of a failover.
constexpr Millis dns_refresh_timeout{1'000};
constexpr std::size_t max_watchers = 64;
// The sentinel that leads a failover names the successor long before it announces the switch, for which it waits until
// all replicas follow. We may hear no other sentinel, so during a Suspension it is asked at this interval.
constexpr Millis successor_query_interval{250};

}  // namespace

// Sets the signal when the sentinel reports a step in a failover of this primary, or closes the connection.
class Sentinels::FailoverListener final : public Connection::Handler {
 public:
  FailoverListener(Sentinels& sentinels, Connection& connection, Signal& signal)
      : sentinels_(sentinels), connection_(connection), signal_(signal) {
    connection.set_handler(*this, /*subscriber=*/true);
  }
  void on_progress() noexcept override {
    if (!connection_.is_open()) signal_.set();
  }
  void on_message(const Connection&, std::string_view channel, std::string_view message) override {
    // A switch is announced as the primary's name, followed by its former and its new address. A selection names the
    // replica, and after "@" the primary's name and address.
    if (channel == selection_channel) {
      while (!message.empty() && take_word(message) != "@") continue;
    }
    if (take_word(message) != sentinels_.group_.primary) return;
    if (channel == selection_channel) sentinels_.on_replica_selected(message);
    signal_.set();
  }

 private:
  Sentinels& sentinels_;
  const Connection& connection_;
  Signal& signal_;
};

Sentinels::Sentinels(Loop& home, ServerConfig group)
    : home_(home), group_(std::move(group)), tracker_(group_.sentinels.size()) {
  for (const ServerConfig& name : group_.sentinels) watchers_.emplace_back().name = &name;
}

// A new task runs at once and takes `mutex_`, so that mutex must not be held while the task is spawned.
void Sentinels::start_watchers() {
  home_.assert_locked();
  const auto next = [this]() -> Watcher* {
    const MutexLock lock(mutex_);
    const auto found = std::ranges::find(watchers_, false, &Watcher::started);
    return found != watchers_.end() ? &*found : nullptr;
  };
  while (Watcher* const watcher = next()) {
    Task<void> task = watch(*watcher, std::make_unique<Broadcast::Listener>(home_, requery_));
    watcher->started = true;
    tasks_.spawn(std::move(task));
  }
}

Task<Result<Primary>> Sentinels::primary(Loop& loop, const Cancellation& cancellation) {
  timeout_.extend_to(time_left(cancellation.deadline, loop.now()));
  Broadcast::Listener changed(loop, changed_);
  try {
    std::unique_lock lock(home_, std::defer_lock);
    if (&loop != &home_) {
      lock.lock();
      home_.ensure_thread();
    }
    start_watchers();
  } catch (const std::system_error& error) {
    co_return Error{Errc::connect_failed, fmt::format("the sentinels cannot be asked: {}", error.what())};
  }
  for (;;) {
    Deadline until{};
    if (auto result = discovered_primary(loop, cancellation, until)) co_return *std::move(result);
    co_await changed.wait(until, cancellation.stop);
  }
}

// Returns the result of primary(), or nothing if the caller should wait for more reports until `wait_until`. The first
// report alone is not trusted at once, because it may come from a nearby sentinel that is cut off from the others and
// still names the former primary.
std::optional<Result<Primary>> Sentinels::discovered_primary(Loop& loop, const Cancellation& cancellation,
                                                             Deadline& wait_until) {
  const MutexLock lock(mutex_);
  const Deadline now = loop.now();
  const Deadline suspended_until = &loop == &home_ ? suspension_.ends_for_renewals() : suspension_.ends_for_calls();
  if (now < suspended_until) {
    wait_until = std::min(cancellation.deadline, suspended_until);
    const bool is_stopped = cancellation.stop.stop_requested();
    if (now < cancellation.deadline && !is_stopped) return std::nullopt;
    return Error{is_stopped ? Errc::cancelled : Errc::not_ready,
                 fmt::format("the sentinels of {} are replacing the primary {}; nothing was sent", group_.display,
                             primary_->endpoint.display)};
  }
  const bool all_tried = std::ranges::all_of(watchers_, &Watcher::tried);
  if (primary_) {
    discovered_ = discovered_ || all_tried || now >= discovery_ends_ || tracker_.has_majority(reports());
    if (discovered_ || now >= cancellation.deadline) {
      // `given_up` is stopped if the server was suspended, or has turned out to be a replica. But no sentinel has named
      // another primary yet, so the same server is tried again, with a new stop source.
      if (primary_->given_up.stop_requested()) primary_->given_up = std::stop_source();
      return *primary_;
    }
    if (discovery_ends_ == Deadline::max()) {
      discovery_ends_ =
          deadline_after(now, std::max<LeaseClock::duration>((cancellation.deadline - now) / 4, min_discovery_time));
    }
  } else if (all_tried) {
    // All queries to the sentinels have failed. If one has timed out, the caller goes on waiting: the timeout of
    // queries grows with the time that callers allow, so the next query may succeed.
    const auto timed_out = [](const Watcher& each) { return each.error.code == Errc::timed_out; };
    if (now >= cancellation.deadline || std::ranges::none_of(watchers_, timed_out)) return why_unknown();
  }
  if (cancellation.stop.stop_requested()) {
    return Error{Errc::cancelled,
                 fmt::format("a stop was requested while {} was asked for the primary", group_.display)};
  }
  if (now >= cancellation.deadline) {
    // A TLS handshake may outlast the call, so its own error comes too late for this caller.
    const bool uses_tls = group_.sentinels.front().kind == ServerConfig::Kind::tls;
    const std::string_view hint = uses_tls ? ". Do they hang, are they overloaded, or is that not their TLS port?" : "";
    return Error{Errc::timed_out, fmt::format("no sentinel of {} named the primary in time{}", group_.display, hint)};
  }
  wait_until = std::min(cancellation.deadline, discovery_ends_);
  return std::nullopt;
}

Task<std::optional<Error>> Sentinels::verify(const Primary& primary, Connection& connection,
                                             const Cancellation& cancellation) {
  const Result<std::string> run_id = co_await query_primary(connection, cancellation);
  const MutexLock lock(mutex_);
  const Deadline now = connection.loop().now();
  if (!run_id.has_value()) {
    if (run_id.error().code == Errc::not_ready && is_current(primary)) tracker_.on_failure(now);
    co_return run_id.error();
  }
  has_accepted_ = is_current(primary) && tracker_.on_connected(run_id.value(), reports(), now);
  if (has_accepted_) co_return std::nullopt;
  co_return Error{
      Errc::not_ready,
      fmt::format("the sentinels have not confirmed that the server now at {} is the primary; nothing was executed. "
                  "If no failover is going on, check that they run and reach it",
                  connection.server())};
}

void Sentinels::on_failure(const Primary& primary, const Error& error, Deadline now) noexcept {
  const MutexLock lock(mutex_);
  // A server that is loading, is full or refuses our login may still be the primary.
  if (is_unreachable(error.code) && is_current(primary)) tracker_.on_failure(now);
  handshake_turns_.on_failure();
  requery_.notify_all();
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
    // If any sentinel's error is temporary, the combined error is too, so that waiters keep trying.
    if (!is_final(each.error.code)) code = each.error.code;
  }
  return {code, fmt::format("no sentinel names the primary {}: {}", in_quotes(group_.primary), reasons)};
}

Task<void> Sentinels::watch(Watcher& watcher, std::unique_ptr<Broadcast::Listener> requery) {
  Backoff backoff(min_query_backoff, max_query_backoff);
  for (;;) {
    const Deadline begun = home_.now();
    // The host name is resolved again for each connection, because its former address may now belong to a sentinel of
    // an unrelated deployment.
    const Cancellation lookup{begun + (watcher.address ? dns_refresh_timeout : timeout_.get()), {}};
    Result<std::vector<ServerConfig>> addresses = std::vector(1, watcher.address.value_or(ServerConfig()));
    if (!watcher.address || watcher.tried) addresses = co_await resolve_sentinels(home_, *watcher.name, lookup);
    if (addresses.has_value()) {
      const bool has_address = assign(watcher, std::move(addresses).value());
      if (!has_address) co_return;
      start_watchers();
      const bool reported = co_await query(watcher, *requery);
      if (reported) backoff.reset();
    } else {
      on_error(watcher, addresses.error());
    }
    const Deadline next_query = begun + backoff.next();
    while (home_.now() < next_query) co_await requery->wait(next_query);
  }
}

// Gives this watcher one of its host name's addresses, and adds watchers for the other addresses that have none. If
// other watchers have all the addresses already, it destroys this watcher and returns false.
bool Sentinels::assign(Watcher& watcher, std::vector<ServerConfig> addresses) {
  const MutexLock lock(mutex_);
  for (const Watcher& other : watchers_) {
    if (&other == &watcher || other.name != watcher.name || !other.address) continue;
    std::erase_if(addresses, [&](const ServerConfig& each) { return each.host == other.address->host; });
  }
  if (addresses.empty()) {
    watchers_.remove_if([&](const Watcher& each) { return &each == &watcher; });
    return false;
  }
  watcher.address = std::move(addresses.front());
  for (std::size_t i = 1; i < addresses.size() && watchers_.size() < max_watchers; ++i) {
    watchers_.push_back({.name = watcher.name, .address = std::move(addresses[i])});
  }
  return true;
}

// Connects to the watcher's sentinel, asks it for the primary, and listens to it until it is time for a new connection.
// Returns false if the sentinel gave no report.
Task<bool> Sentinels::query(Watcher& watcher, Signal& requery) {
  const Cancellation cancellation{home_.now() + timeout_.get(), {}};
  Dialer dialer(home_, *watcher.address);
  const Opened opened = co_await dialer.open(cancellation);
  if (!opened.has_value()) {
    on_error(watcher, opened.error());
    co_return false;
  }
  FailoverListener listener(*this, *opened.value(), requery);
  const HandshakeStep step = dialer.handshake_step(*opened.value(), cancellation);
  Result<SentinelReport> report = co_await query_sentinel(*opened.value(), group_.primary, step.limit);
  if (!report.has_value()) {
    on_error(watcher, report.error());
    co_return false;
  }
  on_report(watcher, std::move(report).value());
  co_await repeat_queries(watcher, *opened.value(), requery);
  co_return true;
}

// Asks again on the open connection whenever `requery` is set, and returns when that connection should be replaced. In
// an outage, every Client asks several times a second. A new connection each time could keep the sentinels too busy to
// fail over.
Task<void> Sentinels::repeat_queries(Watcher& watcher, Connection& connection, Signal& requery) {
  Deadline replace_at = home_.now() + home_.jittered(sentinel_connection_lifetime);
  const auto stay =
      min_stay_without_majority + home_.random_below(max_stay_without_majority - min_stay_without_majority);
  for (;;) {
    co_await home_.sleep_until(watcher.report->requested_at + min_query_backoff);
    const bool awaits_successor = watcher.report->has_selected_replica && home_.now() < suspension_.ends_for_calls();
    const Deadline ask_at = awaits_successor ? home_.now() + home_.jittered(successor_query_interval) : Deadline::max();
    co_await requery.wait(std::min(ask_at, replace_at));
    if (home_.now() >= replace_at || needs_new_connection()) co_return;
    if (!has_majority()) replace_at = std::min(replace_at, home_.now() + stay);

    const Cancellation cancellation{home_.now() + repeated_query_timeout, {}};
    Result<SentinelReport> report =
        co_await query_sentinel(connection, group_.primary, cancellation, /*is_repeat=*/true);
    if (!report.has_value()) {
      // The last report of a silent sentinel must not go on counting. Any other error may concern only this connection,
      // as when the user may not run UNSUBSCRIBE, so the next connection decides.
      if (report.error().code == Errc::timed_out) on_error(watcher, report.error());
      co_return;
    }
    if (needs_new_connection()) co_return;  // the other loop may have met an unknown server meanwhile
    on_report(watcher, std::move(report).value());
  }
}

bool Sentinels::has_majority() {
  const MutexLock lock(mutex_);
  return tracker_.has_majority(reports());
}

// An open connection may lead to a sentinel that has missed a failover. It would confirm whichever server has the
// former primary's address now, and that server would grant leases that are held elsewhere. So only a majority or a new
// connection may confirm a server.
bool Sentinels::needs_new_connection() {
  const MutexLock lock(mutex_);
  return !has_accepted_ && !tracker_.has_majority(reports());
}

void Sentinels::on_error(Watcher& watcher, Error error) {
  if (error.code == Errc::denied && !watcher.name->credential_cache) {
    const std::string_view what_to_do = watcher.name->password
                                            ? "Sentinels have users of their own: see sentinel_password in the URL"
                                            : "A sentinel has a login of its own: add ?sentinel_password=… to the URL";
    error.detail = with_sentence(error.detail, what_to_do);
  }
  const MutexLock lock(mutex_);
  watcher.report.reset();
  watcher.error = std::move(error);
  watcher.tried = true;
  changed_.notify_all();
}

void Sentinels::on_report(Watcher& watcher, SentinelReport report) {
  // If the sentinel does not tell its ID, all addresses of its host name count as one sentinel, so that no sentinel is
  // counted twice towards a majority.
  if (report.sentinel_id.empty()) report.sentinel_id = watcher.name->display;
  const MutexLock lock(mutex_);
  SentinelReport& latest = watcher.report.emplace(std::move(report));
  if (watcher.sentinel_id.empty() || tracker_.majority_agrees(latest, reports())) {
    watcher.sentinel_id = latest.sentinel_id;
  }
  latest.newcomer = latest.sentinel_id != watcher.sentinel_id;
  tracker_.on_reports(reports(), home_.now());
  if (tracker_.current() && !(primary_ && is_current(*primary_))) {
    Primary next{group_};
    next.endpoint.sentinels.clear();
    next.endpoint.host = tracker_.current()->host;
    next.endpoint.port = tracker_.current()->port;
    next.endpoint.display = display_of(next.endpoint);
    if (primary_) give_up_primary();
    primary_ = std::move(next);
    suspension_.reset();
  }
  // A new Client, or a new connection, may have missed the announcement. Only the first such report counts, since a
  // failover that is stuck is reported for minutes.
  const bool names_primary =
      primary_ && latest.host == primary_->endpoint.host && latest.port == primary_->endpoint.port;
  if (latest.has_selected_replica && names_primary && !suspension_.has_begun()) {
    suspension_.begin(home_.now());
    give_up_primary();
  }
  watcher.tried = true;
  changed_.notify_all();
}

// `address` is the host and port of the primary that is to be replaced. If the message is late, we may have left that
// server already.
void Sentinels::on_replica_selected(std::string_view address) {
  const MutexLock lock(mutex_);
  if (!primary_ || address != fmt::format("{} {}", primary_->endpoint.host, primary_->endpoint.port)) return;
  suspension_.begin(home_.now());
  give_up_primary();
}

void Sentinels::give_up_primary() noexcept {
  handshake_turns_.on_failure();
  primary_->given_up.request_stop();
}

}  // namespace redlease::inline v0::detail
