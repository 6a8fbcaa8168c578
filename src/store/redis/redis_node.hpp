#pragma once
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "../../os/fork.hpp"
#include "../../wire/dialer.hpp"
#include "../../wire/pool.hpp"
#include "acquire_command.hpp"
#include "inboxes.hpp"
#include "meta_refresh.hpp"
#include "redlease/clock.hpp"
#include "redlease/observer.hpp"
#include "redlease/options.hpp"
#include "redlease/store/lease_store.hpp"
#include "replica_acks.hpp"
#include "script_call.hpp"

namespace redlease::inline v0::detail {

class SharedQuestions;

// What to do with a call that may have been executed and whose connection broke: send it again, or report the doubt.
enum class AfterDoubt : std::uint8_t { again, tell };

// Decides whether a call without an answer is sent again, and what all attempts together prove. Does no I/O.
class Resend {
 public:
  explicit Resend(AfterDoubt after) noexcept : after_(after) {}
  // An attempt got no answer. True: send the call again, on another connection.
  bool saw_failure(const ScriptAnswer&, bool in_time) noexcept;
  // The result of all attempts, from the answer or the last failure.
  ScriptAnswer conclude(ScriptAnswer) const;

 private:
  const AfterDoubt after_;
  int tries_{0};
  bool doubted_{false};
};

// The error of a call whose limits were reached before it sent anything. Empty: there is time left.
std::optional<Error> too_late(const Limits&, std::string_view server);

// "acquire "invoices": …"
Error named(std::string_view verb, std::string_view key, Error);

// One server as a store uses it: its address, its connections and the inboxes of its waiters. Thread-safe. A forked
// child gets connections of its own. Must outlive the doubts and sessions that refer to it.
class RedisNode {
 public:
  // Leases are counted by `clock`. Limits always use LeaseClock.
  RedisNode(Endpoint, std::size_t max_connections, std::shared_ptr<Observer>, const Clock& clock,
            std::size_t max_inboxes, const Acks& acks = {}, Millis retention = ClientOptions{}.fence_retention);
  RedisNode(const RedisNode&) = delete;
  RedisNode& operator=(const RedisNode&) = delete;
  ~RedisNode();

  const std::string& server() const noexcept { return dialer_.server(); }
  const Clock& clock() const noexcept { return clock_; }
  Millis retention() const noexcept { return retention_; }
  Dialer& dialer() noexcept { return dialer_; }
  Pool& pool() { return pool_.get(); }
  void close_idle() noexcept {
    if (Pool* const pool = pool_.existing()) pool->close_idle();
  }
  Inboxes& inboxes() { return inboxes_.get(); }
  SharedQuestions& questions();

  // What must have each lease and each renewal.
  const Acks& acks() const noexcept { return acks_; }
  // Waits until the replicas and disks that acks() names have this lease with the time that it was given. Empty: they
  // have. Leaves some of the time, so that the lease can be given back.
  std::optional<Error> await_acks(const AckedLease&, const Limits&);

  // A renewal counts once they have it. Otherwise it is unknown, and the old deadline still holds.
  Renewal confirmed(Renewal, std::string_view verb, AckedLease, const Limits&);

  Renewal renew(const AckedLease&, MetaRefresh, const Limits&);

  Result<Unit> ping(const Limits&);

  // A call has ended on this connection. If the server had closed it or did not answer, closes the idle ones: they are
  // probably dead too, and each would cost a call.
  void saw_end(const Connection&);

  // Runs one command on a connection of the pool, and names the key in errors. Within the limits, a stale connection is
  // replaced. A connection that may still answer is parked.
  template <class Command>
  auto run(const Command& command, const Limits& limits, AfterDoubt after = AfterDoubt::again) {
    std::optional<Pool::Lent> lent;
    auto result = command.decode(call(command, limits, after, lent));
    name_error(Command::verb, command.key(), result);
    return result;
  }

  // Sends one acquire request on this connection, behind the requests that are not answered yet.
  AcquireAnswer ask(Connection&, const AcquireRequest&, const Limits&, const WaiterWords* = nullptr);

  struct Asked {
    AcquireAnswer answer;
    std::unique_ptr<Connection> owing{};  // if Doubtful: the connection that the reply is missing on; it may be dead
  };
  // The same with a connection of the pool. Tries again on another if one was stale and nothing was executed.
  Asked ask(const AcquireRequest&, const Limits&, Pool::Turn, const WaiterWords* = nullptr);

 private:
  // The answer's reply is valid as long as `lent`.
  ScriptAnswer call(const ScriptCall&, const Limits&, AfterDoubt, std::optional<Pool::Lent>& lent);
  std::optional<Error> ask_time(Connection&, std::string_view key, const Limits&);

  template <class T>
  static void name_error(std::string_view verb, std::string_view key, Result<T>& result) {
    if (!result.has_value()) result = named(verb, key, result.error());
  }
  template <class Outcome>  // a Renewal or Released
  static void name_error(std::string_view verb, std::string_view key, Outcome& outcome) {
    if (outcome.error.code) outcome.error = named(verb, key, std::move(outcome.error));
  }

  Dialer dialer_;
  const std::shared_ptr<Observer> observer_;
  const Clock& clock_;
  const Acks acks_;
  const Millis retention_;
  PerProcess<Pool> pool_;
  PerProcess<SharedQuestions> questions_;
  PerProcess<Inboxes> inboxes_;
};

}  // namespace redlease::inline v0::detail
