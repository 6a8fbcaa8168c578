#include "redlease/detail/io/resolve.hpp"

#include <netdb.h>
#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/base/process_wide.hpp"
#include "redlease/detail/io/helper_pool.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_lookups = 16, max_host_names = 1'024;
// A call shares a running lookup of the same name if that began less than this long ago. An older lookup may be stuck
// although the name server has recovered, so the call starts a new one.
constexpr Millis share_lookup_for{1'000};

Found addresses_of(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* list = nullptr;
  Found found;
  found.code = ::getaddrinfo(host.c_str(), nullptr, &hints, &list);
  found.system_error = errno;
  if (found.code != 0) return found;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, ::freeaddrinfo);
  for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
    if (one->ai_family != AF_INET && one->ai_family != AF_INET6) continue;
    SocketAddress& address = found.addresses.emplace_back();
    std::copy_n(reinterpret_cast<const char*>(one->ai_addr), one->ai_addrlen,
                reinterpret_cast<char*>(&address.storage));
    address.size = one->ai_addrlen;
  }
  return found;
}

// Whether the name server has answered. "No such name" counts as an answer, and so it makes the Resolver discard the
// name's known addresses. That is intended, because they may belong to another server by now.
bool is_dns_answer(const Found& found) noexcept {
#ifdef EAI_NODATA
  if (found.code == EAI_NODATA) return true;
#endif
  return found.code == 0 || found.code == EAI_NONAME;
}

Error failure(Errc code, const std::string& host, const std::string& why) {
  return {code, fmt::format("the host name '{}' could not be resolved: {}; nothing was sent", host, why)};
}

bool contains_all(const Found& found, const std::vector<SocketAddress>& addresses) noexcept {
  return std::ranges::all_of(addresses, [&](const SocketAddress& one) {
    return std::ranges::any_of(found.addresses, [&](const SocketAddress& other) {
      return std::memcmp(&one.storage, &other.storage, one.size) == 0;
    });
  });
}

// Turns the result of a lookup into addresses with the given port, or into an error for the user.
Result<Resolved> with_port(const Found& found, const std::string& host, std::uint16_t port,
                           std::stop_token outdated = {}) {
  if (found.code == EAI_SYSTEM) {
    return failure(Errc::resolve_failed, host, std::system_category().message(found.system_error));
  }
  if (found.code != 0) return failure(Errc::resolve_failed, host, ::gai_strerror(found.code));
  if (found.addresses.empty()) return failure(Errc::resolve_failed, host, "it has no IPv4 or IPv6 address");
  auto addresses = found.addresses;
  for (SocketAddress& address : addresses) {
    if (address.storage.ss_family == AF_INET) {
      reinterpret_cast<sockaddr_in&>(address.storage).sin_port = htons(port);
    } else {
      reinterpret_cast<sockaddr_in6&>(address.storage).sin6_port = htons(port);
    }
  }
  return Resolved{std::move(addresses), std::move(outdated)};
}

// Keeps track of the running lookups and of each name's last known addresses. The process has one instance.
class Resolver {
 public:
  Task<Result<Resolved>> resolve(Loop&, const std::string& name, std::uint16_t port, const Cancellation&, Lookup);

 private:
  // What is known about one host name. mutex_ guards all members except `name` and `lookup`, which never change.
  struct Host {
    std::string name;
    Lookup lookup;
    // The lookups of a name are numbered from 1, and may end in any order. These are the highest numbers among the
    // lookups that have started, that have ended in any way, and that got an answer from the name server.
    std::uint64_t started{0}, finished{0}, answered{0};
    // The results of the newest lookup that got an answer, and of the last one that failed.
    Found answer{}, error{};
    // A call that gets no fresh answer returns the old addresses in `answer`, together with a stop token of this
    // source. If the name server's next answer lacks one of those addresses, the source is stopped, and that closes the
    // connections which such calls have made.
    std::stop_source outdated{std::nostopstate};
    Deadline started_at{};
    // The time at which calls began to wait for the name server. It is reset whenever a lookup of this name ends.
    std::optional<Deadline> silent_since{};
  };

  std::shared_ptr<Host> host_of(const std::string& name, Lookup) REDLEASE_REQUIRES(mutex_);
  std::optional<std::string> join_or_start(const std::shared_ptr<Host>&, Deadline now) REDLEASE_REQUIRES(mutex_);
  void look_up(Host&, std::uint64_t number) noexcept;

  Mutex mutex_;
  Broadcast finished_;
  // The names in order of their last use. When the list is full, the first one, which is the least recently used, is
  // dropped.
  std::vector<std::shared_ptr<Host>> hosts_ REDLEASE_GUARDED_BY(mutex_);
  std::size_t running_ REDLEASE_GUARDED_BY(mutex_){0};
};

std::shared_ptr<Resolver::Host> Resolver::host_of(const std::string& name, Lookup lookup) {
  const auto found =
      std::ranges::find_if(hosts_, [&](const auto& host) { return host->name == name && host->lookup == lookup; });
  if (found != hosts_.end()) {
    std::rotate(found, found + 1, hosts_.end());
  } else {
    if (hosts_.size() == max_host_names) hosts_.erase(hosts_.begin());
    hosts_.push_back(std::make_shared<Host>(Host{name, lookup}));
  }
  return hosts_.back();
}

// Makes sure that a lookup of the host is running. Returns an error text if none is running and none can be started.
std::optional<std::string> Resolver::join_or_start(const std::shared_ptr<Host>& host, Deadline now) {
  const bool full = running_ >= max_lookups;
  const bool is_running = host->finished < host->started;
  if (is_running && (full || now - host->started_at < share_lookup_for)) return std::nullopt;
  if (full) return fmt::format("{} other lookups have had no answer yet; is the name server down?", max_lookups);
  try {
    HelperPool::get().submit([this, host, number = host->started + 1] { look_up(*host, number); });
  } catch (const std::system_error& error) {
    return error.what();
  }
  ++running_;
  ++host->started;
  host->started_at = now;
  return std::nullopt;
}

// Runs on a helper thread. It makes the blocking lookup, stores the result and wakes the waiting tasks.
void Resolver::look_up(Host& host, std::uint64_t number) noexcept {
  Found found = host.lookup(host.name);
  const MutexLock lock(mutex_);
  --running_;
  host.silent_since.reset();
  host.finished = std::max(host.finished, number);
  if (!is_dns_answer(found)) {
    host.error = std::move(found);
  } else if (number > host.answered) {
    if (!contains_all(found, host.answer.addresses)) host.outdated.request_stop();
    host.outdated = std::stop_source(std::nostopstate);
    host.answered = number;
    host.answer = std::move(found);
  }
  finished_.notify_all();
}

Task<Result<Resolved>> Resolver::resolve(Loop& loop, const std::string& name, std::uint16_t port,
                                         const Cancellation& cancellation, Lookup lookup) {
  Broadcast::Listener finished(loop, finished_);
  std::shared_ptr<Host> host;
  std::optional<std::string> start_error;
  std::uint64_t awaited_lookup = 0, answered = 0;
  Deadline until = cancellation.deadline;
  {
    const MutexLock lock(mutex_);
    const Deadline now = loop.now();
    host = host_of(name, lookup);
    start_error = join_or_start(host, now);
    awaited_lookup = host->started;
    answered = host->answered;
    if (!host->silent_since) host->silent_since = now;
    // Even if addresses are known, the name may point elsewhere by now. So the call waits for a fresh answer, but for
    // at most half of its time, which leaves the other half for connecting to the known addresses.
    if (!host->answer.addresses.empty()) until = deadline_after(*host->silent_since, time_left(until, now) / 2);
  }

  const auto is_done = [&] {
    const MutexLock lock(mutex_);
    return start_error || host->finished >= awaited_lookup || host->answered != answered;
  };
  while (!is_done() && loop.now() < until) {
    if (cancellation.stop.stop_requested())
      co_return failure(Errc::cancelled, name, "stopped while waiting for an answer");
    co_await finished.wait(until, cancellation.stop);
  }

  const MutexLock lock(mutex_);
  if (host->answered != answered) co_return with_port(host->answer, name, port);
  if (!host->answer.addresses.empty()) {
    if (!host->outdated.stop_possible()) host->outdated = std::stop_source();
    co_return with_port(host->answer, name, port, host->outdated.get_token());
  }
  if (start_error) co_return failure(Errc::resolve_failed, name, *start_error);
  if (host->finished >= awaited_lookup) co_return with_port(host->error, name, port);
  co_return failure(Errc::timed_out, name, "no reply in time; is the name server down?");
}

}  // namespace

Found system_lookup(const std::string& host) { return addresses_of(host, 0); }

Task<Result<Resolved>> resolve(Loop& loop, const std::string& host, std::uint16_t port,
                               const Cancellation& cancellation, Lookup lookup) {
  if (const Found literal = addresses_of(host, AI_NUMERICHOST); literal.code == 0) {
    co_return with_port(literal, host, port);
  }
  co_return co_await process_wide<Resolver>().resolve(loop, host, port, cancellation, lookup);
}

}  // namespace redlease::inline v0::detail
