#include "redlease/detail/resp/credential_cache.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <list>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/io/helper_pool.hpp"
#include "redlease/detail/resp/credential_schedule.hpp"

namespace redlease::inline v0::detail {

// The cache shares its state with the helper threads that call the provider, because a call that hangs outlives the
// cache.
struct CredentialCache::State : std::enable_shared_from_this<State> {
  static constexpr std::chrono::minutes max_rotation{1};
  // A server that was not used for this long is forgotten. Addresses change, so the cache would otherwise keep growing.
  static constexpr std::chrono::hours max_unused{1};
  static constexpr std::chrono::seconds shutdown_timeout{1};

  struct Server {
    explicit Server(ServerConfig at) : endpoint(std::move(at)) { endpoint.credential_cache.reset(); }
    bool known() const noexcept { return login.ticket.version != 0; }
    bool refused() const noexcept { return known() && login.ticket.status->last_refused == login.ticket.version; }
    // Whether a connection holds a LoginTicket for this server. The count is compared with 1 because the cache holds
    // one ticket itself.
    bool in_use() const noexcept { return login.ticket.status->tickets > 1; }

    ServerConfig endpoint;  // never changes, so the provider reads it without the mutex
    Login login{{}, {LoginStatusRef(std::make_shared<LoginStatus>())}};
    CredentialSchedule schedule;
    std::optional<Error> failure;  // why the last call of the provider failed, if it did
    bool urgent{false};            // whether a connection is waiting for new credentials
    Deadline used_at{};
    std::optional<Deadline> refused_since;
  };
  struct Call {
    Deadline started;
    HelperPool::JobId job;
    bool done{false};
  };

  explicit State(std::shared_ptr<const Provider> given) : provider(std::move(given)) {}

  Server& server_at(const ServerConfig& at) REDLEASE_REQUIRES(mutex) {
    Server& server = servers.try_emplace({at.host, at.port, at.path}, at).first->second;
    server.used_at = LeaseClock::now();
    return server;
  }

  // Forgets unused servers, and starts the calls of the credentials provider that are due. Returns when it should run
  // again.
  Deadline step(Deadline now) noexcept REDLEASE_REQUIRES(mutex) {
    // Wake up at least once a minute, because a timed wait does not count the time for which the machine is suspended.
    Deadline next = deadline_after(now, std::chrono::minutes(1));
    std::erase_if(servers, [&](const auto& entry) {
      const Server& server = entry.second;
      return !server.in_use() && server.schedule.idle() && now - server.used_at > max_unused;
    });
    for (auto& [address, server] : servers) {
      if (server.in_use()) server.used_at = now;
      if (server.schedule.next_call(server.urgent) <= now) start_call(server, now);
      next = std::min(next, server.schedule.next_call(server.urgent));
    }
    return next;
  }

  void start_call(Server& server, Deadline now) noexcept REDLEASE_REQUIRES(mutex) {
    server.schedule.on_call(now);
    Call& call = calls.emplace_back(Call{now, 0});
    try {
      call.job = HelperPool::get().submit([self = shared_from_this(), &server, &call] { self->fetch(server, call); });
    } catch (const std::system_error&) {
      calls.pop_back();
      on_return(server, failure_at(server, "no thread could be started for it"));
    }
  }

  void fetch(Server& server, Call& call) noexcept {
    Loop::assert_none_locked();
    Credentials credentials;
    std::optional<Error> failure;
    try {
      credentials = (*provider)(server.endpoint);
    } catch (const std::exception& error) {
      failure = failure_at(server, error.what());
    } catch (...) {
      failure = failure_at(server, "it threw something other than a std::exception");
    }
    const MutexLock lock(mutex);
    if (!failure) {
      const std::optional<Millis> valid_for = lifetime_of(credentials);
      server.schedule.on_credentials(call.started, LeaseClock::now(), valid_for, server.refused());
      Login& login = server.login;
      ++login.ticket.version;
      login.ticket.expires = valid_for.value_or(Millis(0)) > Millis(0);
      if (credentials.user != login.credentials.user || credentials.password != login.credentials.password) {
        login.ticket.status->last_changed = login.ticket.version;
      }
      login.credentials = std::move(credentials);
    }
    call.done = true;
    on_return(server, std::move(failure));
  }

  void on_return(Server& server, std::optional<Error> failure) noexcept REDLEASE_REQUIRES(mutex) {
    if (failure) server.schedule.on_failure(LeaseClock::now());
    server.failure = std::move(failure);
    server.urgent = false;
    server.login.ticket.status->changed.notify_all();
    changed.notify_all();
  }

  // Returns Credentials::valid_for in whole milliseconds, or nothing if the login does not expire.
  static std::optional<Millis> lifetime_of(const Credentials& credentials) noexcept {
    if (!credentials.valid_for) return std::nullopt;
    const bool is_positive = *credentials.valid_for > Millis(0);  // false for NaN too
    if (!is_positive) return Millis(0);
    if (*credentials.valid_for >= forever) return std::nullopt;
    return std::chrono::floor<Millis>(*credentials.valid_for);
  }

  static Error failure_at(const Server& server, const char* why) {
    return {Errc::not_ready, fmt::format("ClientOptions::credentials failed for {} ({}); nothing was executed",
                                         server.endpoint.display, why)};
  }

  // Runs on a helper thread until close(), and starts each call of the provider when it is due.
  void run_schedule() noexcept {
    const MutexLock lock(mutex);
    while (!closed) {
      const Deadline now = LeaseClock::now();
      // A finished call of the provider stays in the list for a while. Its helper thread destroys the HelperPool job
      // only after `done` is set, and close() needs the job's ID from this list to wait until that has happened.
      std::erase_if(calls, [&](const Call& call) { return call.done && now - call.started > shutdown_timeout; });
      const Deadline next = step(now);
      changed.wait_for(mutex, next - now);
    }
  }

  void close() noexcept {
    std::vector<std::pair<HelperPool::JobId, Deadline>> jobs;
    {
      const MutexLock lock(mutex);
      closed = true;
      changed.notify_all();
      if (schedule_job) jobs.emplace_back(*schedule_job, Deadline::max());
      for (const Call& call : calls) {
        const Deadline wait_from = call.done ? LeaseClock::now() : call.started;
        jobs.emplace_back(call.job, deadline_after(wait_from, shutdown_timeout));
      }
    }
    for (const auto& [job, until] : jobs) HelperPool::get().wait(job, until);
  }

  const std::shared_ptr<const Provider> provider;
  Mutex mutex;
  std::condition_variable_any changed;
  std::map<std::tuple<std::string, std::uint16_t, std::string>, Server> servers REDLEASE_GUARDED_BY(mutex);
  std::list<Call> calls REDLEASE_GUARDED_BY(mutex);
  // For each server that has accepted a login, this set has its ServerConfig::primary, which is the name under which
  // sentinels know a primary. For a sentinel itself, that name is empty. So a login that the sentinels accept does not
  // count as accepted by their primary, which may refuse it.
  std::set<std::string> accepted_by REDLEASE_GUARDED_BY(mutex);
  std::optional<HelperPool::JobId> schedule_job REDLEASE_GUARDED_BY(mutex);
  bool closed REDLEASE_GUARDED_BY(mutex){false};
};

struct CredentialCache::Scheduler {
  explicit Scheduler(std::shared_ptr<const Provider> provider) : state(std::make_shared<State>(std::move(provider))) {}
  ~Scheduler() { state->close(); }

  const std::shared_ptr<State> state;
};

CredentialCache::CredentialCache(Provider provider)
    : scheduler_([shared = std::make_shared<const Provider>(std::move(provider))] { return new Scheduler(shared); }) {}

CredentialCache::~CredentialCache() = default;

Task<Result<CredentialCache::Login>> CredentialCache::get(Loop& loop, const ServerConfig& at,
                                                          const Cancellation& cancellation, bool retry) {
  State& state = *scheduler_.get().state;
  // This is the ticket of the login that was cached before the wait. Holding it keeps step() from forgetting the
  // server.
  LoginTicket before;
  std::optional<Broadcast::Listener> returned;
  Deadline until{};
  bool fall_back = false;
  {
    const MutexLock lock(state.mutex);
    State::Server& server = state.server_at(at);
    const Deadline now = loop.now();
    if (!server.schedule.expired(now) && !server.refused()) co_return Login(server.login);
    try {
      if (!state.schedule_job) state.schedule_job = HelperPool::get().submit([&state] { state.run_schedule(); });
    } catch (const std::system_error&) {
      co_return State::failure_at(server, "no thread could be started for it");
    }
    server.urgent = true;
    state.changed.notify_all();

    // If there is an old login to fall back on, wait for the credentials provider for half of the time, and keep the
    // rest for trying the old login. If there is none, stop waiting a little before the deadline. The request that
    // needs this connection may have begun a moment earlier with the same timeout. Stopping early gives that request an
    // error that names the provider, instead of a bare timeout.
    fall_back = server.known() && !retry;
    const auto left = time_left(cancellation.deadline, now);
    until = fall_back ? deadline_after(server.schedule.pending_since().value_or(now), left / 2)
                      : deadline_after(now, left - left / 8);
    before = server.login.ticket;
    const bool backing_off = !server.schedule.pending_since() && server.schedule.next_call(/*urgent=*/true) > until;
    if (!backing_off) returned.emplace(loop, before.status->changed);
  }
  if (returned) co_await returned->wait(until, cancellation.stop);

  if (cancellation.stop.stop_requested()) {
    co_return Error{Errc::cancelled,
                    fmt::format("a stop was requested while waiting for the credentials for {}", at.display)};
  }
  const MutexLock lock(state.mutex);
  const State::Server& server = state.server_at(at);
  if (fall_back || server.login.ticket.version != before.version) co_return Login(server.login);
  if (server.failure) co_return *server.failure;
  // If the call of the credentials provider is still delayed by a backoff, the old login is the only one to try.
  if (server.known() && !server.schedule.pending_since()) co_return Login(server.login);
  co_return Error{Errc::timed_out,
                  fmt::format("ClientOptions::credentials gave no login for {} in time; nothing was executed. "
                              "It hangs, or the timeout is too short",
                              at.display)};
}

void CredentialCache::on_accepted(const ServerConfig& at, const LoginTicket& ticket) {
  State& state = *scheduler_.get().state;
  const MutexLock lock(state.mutex);
  State::Server& server = state.server_at(at);
  state.accepted_by.insert(at.primary);
  server.refused_since.reset();
  if (!server.failure) server.schedule.on_login();
  std::uint64_t version = ticket.version;
  // If the server refused this same login earlier, it must have learned the new password since then. So the refusal is
  // forgotten.
  ticket.status->last_refused.compare_exchange_strong(version, 0);
}

bool CredentialCache::on_refused(const ServerConfig& at, const LoginTicket& ticket) {
  ticket.refuse();
  State& state = *scheduler_.get().state;
  const MutexLock lock(state.mutex);
  State::Server& server = state.server_at(at);
  const Deadline now = LeaseClock::now();
  if (!server.refused_since) server.refused_since = now;
  return state.accepted_by.contains(at.primary) && now - *server.refused_since < State::max_rotation;
}

}  // namespace redlease::inline v0::detail
