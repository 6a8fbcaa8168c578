#pragma once
// The options of one lease (LeaseOptions) and of a Client (ClientOptions), with their defaults and bounds.
#include <chrono>
#include <concepts>
#include <cstddef>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/commands.hpp"
#include "redlease/export.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

class Observer;
struct Endpoint;

namespace detail {

inline constexpr std::size_t max_label_size = 256;

// The type of ClientOptions::observer, which takes one observer or a list in braces.
struct ObserverList : std::vector<std::shared_ptr<Observer>> {
  ObserverList() = default;
  ObserverList(std::initializer_list<std::shared_ptr<Observer>> all) : vector(all) {}
  template <std::convertible_to<std::shared_ptr<Observer>> Pointer>
  ObserverList(Pointer one) : vector{std::shared_ptr<Observer>(std::move(one))} {}
};

}  // namespace detail

/// How one lease is acquired and kept. Options that fail validate() make a call throw std::invalid_argument before it
/// sends anything.
struct REDLEASE_EXPORT LeaseOptions {
  /// Returns op_timeout if it is set, and otherwise its default.
  Millis op_timeout_or_default() const noexcept;

  /// How long the server keeps the lease without a renewal; 10 ms to 24 h. For the holder it ends a little earlier
  /// (ClientOptions::drift).
  Millis ttl{30'000};
  /// How long an acquire keeps trying, such as `5s`, `1.5s` or `deadline - now`. `forever` and the `max()` of any
  /// duration mean no limit. Zero or less means one try, which is the default, except for run_as_leader.
  std::chrono::duration<double, std::milli> wait{0};
  /// The limit of one call to the server, connecting included; 1 ms to ttl/3. By default ttl/3, at most 1 s.
  std::optional<Millis> op_timeout{};
  /// Whether to renew in the background. By default a guard is renewed. With false, a guard holds the lease for one
  /// ttl, and still signals the loss. A Lease is never renewed in the background, so true is invalid for it.
  std::optional<bool> renew{};
  /// A guard renews about this often; 10 ms to ttl/3. A renewal also shows whether the server has lost the lease. By
  /// default, a guard therefore renews about twice a second, or less often if its Client has more than 10 leases.
  /// Each renewal is a write at the server, and ttl/3 sends the fewest. See "How soon a loss is noticed" in
  /// docs/usage.md. Invalid for a Lease, and with `renew = false`.
  std::optional<Millis> renew_interval{};
  /// The longest time that a guard holds the lease, however often it is renewed; positive. Invalid for a Lease.
  std::optional<Millis> max_hold{};
  /// A guard is renewed only while its work has called Guard::report_progress() within this time; positive. Work that
  /// hangs then loses the lease at its deadline, one ttl after the last renewal, with LossCause::no_progress. If the
  /// work reports again well before that, the renewals go on.
  ///
  /// The time runs from the grant, and includes that of the observers and of other calls of the library. It is paused
  /// only while the library waits on behalf of this guard: for its further names, for a job's record or retry_delay, or
  /// for the program's event loop to take it. No deadline is shortened, so a guard that has taken over a longer Lease
  /// keeps it for that long. Invalid for a Lease, and with `renew = false`.
  std::optional<Millis> progress_timeout{};
  /// The server frees the key no sooner than this after the grant, even if the work ends earlier; positive, at most
  /// 24 h. Use it for a short job that several machines start at the same time, so that a machine whose clock is a
  /// little late still finds the lease busy. release() and destructors do not wait for this time to pass, and held() is
  /// false as soon as they are called.
  ///
  /// If this process dies, the key is freed after `min_hold` or `ttl`, whichever is longer. The exception is a
  /// LeaseGuard with a `min_hold` that took over a Lease which was acquired without one: its key is freed after `ttl`.
  std::optional<Millis> min_hold{};
  /// How long before the deadline a guard's stop_token() stops, so that the work can end in time; 0 to ttl/2, and
  /// less than max_hold. It must be 0 for a Lease.
  Millis stop_before{0};
  /// The grant gets a fencing token above this number, which must be below 2^52. If a resource refuses fence 17 because
  /// it has seen 23, acquire again with 23. If the server then loses its data, use a higher floor than before, or two
  /// grants may get the same fence.
  std::optional<FencingToken> fence_floor{};
  /// With false, a free lease is taken by the plain command `SET key token NX PX ttl`, which costs the server less, and
  /// nothing of the name is left after the release. Everything else works as usual, even if other callers acquire the
  /// same name with a fence, but you give up four things. The lease has no fencing token. Others may not learn its
  /// holder. The server does not refuse an acquire that arrives after its timeout. And the call may overtake waiters
  /// when a ttl or min_hold ends.
  ///
  /// False cannot be combined with min_hold, fence_floor, label, semaphores, readers or run_once. It saves nothing at a
  /// quorum, which always uses scripts, and it is unsafe on Kvrocks. See "Without a fence" in docs/limits.md.
  bool fenced{true};
  /// Whether a guard's destructor waits for the server's reply to the release. With false, it only queues the release,
  /// so the program waits for one round trip (the acquire) instead of two.
  ///
  /// The release is still sent at once. The Client's next acquire of the name waits for it, for up to half an
  /// op_timeout. The Client's destructor and a normal exit of the process wait for up to one op_timeout. What you give
  /// up is that the lease is free when the destructor returns: for a moment, another Client or process may still find
  /// it busy. Guard::release() always waits.
  ///
  /// False is invalid for a Lease. run_once and run_as_leader call release(), whose reply tells them of a late loss.
  /// The guard of an asynchronous call never waits, whatever this option says.
  bool await_release{true};
  /// Whether it is healthy to hold this lease, or to wait for it, for any time, as for a leader and its standbys. This
  /// changes only what the observers are told: the waits count as a standby's (Event::standby), and Metrics leaves the
  /// lease out of LeaseMetrics::oldest_held. So neither raises an alert. run_as_leader sets it.
  bool long_lived{false};
  /// Shown to whoever inspects the key; up to 256 bytes.
  std::string label{};
  /// A guard calls this once when its lease is lost; see Guard for the rules. Exceptions are ignored. The guard keeps a
  /// copy of the function, which lives until the guard is destroyed and any call of it has returned. The option is
  /// invalid for a Lease, because nothing watches a Lease for a loss.
  std::function<void(LossCause)> on_lost{};
};

/// Checks the options, and returns a description of the first mistake, or nothing if they are valid. The text lives as
/// long as the program.
[[nodiscard]] REDLEASE_EXPORT std::optional<std::string_view> validate(const LeaseOptions&) noexcept;

/// A login at a server, as the function in ClientOptions::credentials returns it.
struct Credentials {
  std::string user{};  ///< the user name; if it is empty, the URL's user or else the default user
  /// The password, or a cloud's access token. If it is empty and there is no user, no AUTH is sent.
  std::string password{};
  /// How long the server accepts this login, from now, such as `15min` or `expiry - now`. Without a value, or with the
  /// `max()` of a duration, it is used until the server refuses it. With zero or less, it counts as expired.
  std::optional<std::chrono::duration<double, std::milli>> valid_for{};
};

/// For rediss:// URLs. All files are PEM, and an empty name means none. Without ca_file, the system's certificates are
/// trusted. Without server_name, the server's certificate must name the URL's host. Give cert_file and key_file
/// together or not at all.
///
/// If any of these options is set and the URL has no TLS, the Client's constructor throws std::invalid_argument. In a
/// quorum, each server must then have TLS or be a Unix socket. `memory:` ignores them, so that tests can keep them.
///
/// The Client's constructor loads the files, and each new connection loads them again if they have changed. If that
/// fails, the Client keeps those that it has, and reports Event::Kind::tls_reload_failed.
struct TlsOptions {
  std::string ca_file{};      ///< the trusted certificates, which must include the root of the server's chain
  std::string cert_file{};    ///< the client's certificate
  std::string key_file{};     ///< the private key of the client's certificate
  std::string server_name{};  ///< the name that the certificate of every server and sentinel must have
  /// If false, any certificate is accepted: the connection is encrypted, but anybody may be at the other end. For
  /// tests.
  bool verify{true};
  /// If false, the server's certificate must be valid and come from an authority in ca_file, but it may have any name,
  /// as with PostgreSQL's `verify-ca`. server_name is then only sent to the server (SNI).
  ///
  /// Whoever has a certificate from that authority can then pose as the server, so use this only with a private one.
  /// Without ca_file, the Client's constructor throws std::invalid_argument, because the system's authorities issue
  /// certificates to anybody. If verify is false, this option has no effect.
  bool verify_name{true};
};

/// How a Client reaches its server. If a value is outside its bounds, Client's constructor throws
/// std::invalid_argument.
struct REDLEASE_ABI_TAG ClientOptions {
  /// The name that the connections get with CLIENT SETNAME: printable characters without spaces. If it is empty, they
  /// get none.
  std::string name{"redlease"};
  /// This text is put before every name, so end it with a colon; up to 511 bytes. Choose it before the first use, and
  /// keep it: Clients with different prefixes do not exclude each other, and share no job records or fenced values.
  ///
  /// What editors and env files add is refused: a carriage return, a byte order mark, white space at either end,
  /// enclosing quotes, and a comment as in `billing: # ours` or `billing:#ours`.
  std::string key_prefix{};
  /// By what fraction the clocks of client and server may differ in speed; at least 0, and below 0.5. The holder counts
  /// its lease as ended ttl * drift + 2 ms before the server does.
  double drift{0.01};
  /// After a server of a quorum has started, it grants nothing for this long, because it may have forgotten leases that
  /// are still held. All clients must use the same value. An acquire whose ttl is longer than the quarantine is
  /// refused. With 0 there is no quarantine. Outside tests, that is safe only if every server is durable and always
  /// restarts with its data; see "Quarantine" in docs/quorum.md.
  Millis quarantine{60'000};
  /// How many replicas must have a lease, and each renewal, before it counts. If too few have it within op_timeout, the
  /// error is Errc::too_few_acks. A new lease is then released, and a renewal has the outcome `unknown` and does not
  /// move the deadline. A failover keeps the lease if it promotes one of these replicas. At most 100. Must be 0 with
  /// the URLs `quorum:` and `memory:`.
  ///
  /// It also covers the records of run_once(), and Client::write and Client::update, which fail with Errc::unconfirmed
  /// if too few replicas have the write. It does not cover fenced_set() and fenced_get().
  unsigned acks{0};
  /// Who receives the events: one Observer, or several as in `.observer = {metrics, logger}`. They are called in this
  /// order, and null ones are left out.
  detail::ObserverList observer{};
  /// The clock for lease deadlines, and for the expiries of `memory:`. Null means Clock::real(). It must outlive the
  /// Client and its leases. The thread that renews calls now() too, so now() must not block.
  const Clock* clock{nullptr};
  /// How long the server remembers a name's last fencing token after its release: 1 s to 365 days. Then nothing of the
  /// name is left, and the next fence comes from the server's clock. So fences keep growing only if the server's clock
  /// never goes back by this much, and the clocks of the servers differ by less (docs/guarantees.md). The server uses
  /// the value of the Client that releases or breaks the lease, so give all Clients the same value.
  Millis fence_retention{600'000};

  /// Provides the login for a server, instead of the URL: for passwords and tokens that change. The result is cached
  /// for each server, and fetched again after two thirds of `valid_for` and when the server refuses it. The function is
  /// asked for a sentinel's login only if the URL has a sentinel_user and no sentinel_password.
  ///
  /// It runs on threads of its own, for several servers at once, so it must be thread-safe. If it throws or hangs, a
  /// call that needs a new login fails with Errc::not_ready or Errc::timed_out, but open connections go on. The
  /// function may be called as long as the Client or one of its leases exists. If it runs for more than a second, it
  /// may even outlive them, so capture by value.
  std::function<Credentials(const Endpoint&)> credentials{};

  /// The timeout of the calls that take no LeaseOptions: inspect, break_lease, ping, a read without a lease, and the
  /// fenced values; 1 ms to 24 h.
  Millis call_timeout{1'000};
  /// The longest time for which a read or write under a lease is repeated while it gets no answer; 1 ms to 24 h. It
  /// only shortens the default, which is one ttl, but at least 30 s and at most 10 minutes. The shorter it is, the more
  /// writes end with Errc::unknown_outcome in an outage.
  std::optional<Millis> retry_timeout{};

  /// For unit tests with the URL `memory:`, which has no server for your data: a fake store that runs the commands of
  /// Client::read, Client::write and Client::update. It gets the words of one command, and returns its reply. If it
  /// throws a std::exception or returns an error, that command has failed. With any other URL, it must be empty.
  ///
  /// If it throws std::system_error with Errc::unknown_outcome, the reply counts as lost: a write then has an unknown
  /// outcome, and a read times out. It still gets the call's other commands. So to test a write that has not run, throw
  /// instead of running each command, and for one that has, throw after running it.
  ///
  /// It is called only if the call's leases are held, on the thread of a blocking call, and for one read or write of
  /// the process at a time. It may use the Client. So to test a loss just before a write, let it call
  /// Client::break_lease when it gets the read.
  std::function<CommandReply(const std::vector<std::string>& command)> store{};

  // tls must stay the last member. If a program writes `.tls = {.ca_file = ...}` and the initializer of a later member
  // throws, g++ 16 destroys the nested aggregate twice, so the program aborts instead of getting the exception.
  TlsOptions tls{};  ///< the certificates and checks for rediss:// URLs
};

/// Checks the options, and returns a description of the first mistake, or nothing if they are valid. The text lives as
/// long as the program.
[[nodiscard]] REDLEASE_EXPORT std::optional<std::string_view> validate(const ClientOptions&) noexcept;

}  // namespace redlease::inline v0
