#pragma once
// Inboxes: subscribed connections on which waiters hear that they hold the lease.
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "../../os/waker.hpp"
#include "../../wire/connection.hpp"
#include "../../wire/dialer.hpp"
#include "redlease/clock.hpp"
#include "redlease/observer.hpp"
#include "redlease/store/wait_session.hpp"

namespace redlease::inline v0::detail {

class SharedInbox;

// An inbox as one waiter sees it. Each message begins with the token that it is for.
class Inbox {
 public:
  struct Heard {
    WaitSession::Silence silence{};
    std::optional<std::string> message{};
  };

  virtual ~Inbox() = default;
  // The name of its channel without "redlease:inbox:". It never changes.
  virtual const std::string& name() const noexcept = 0;
  // Connects, or connects again. If the result is not `yes`, error() says why.
  virtual WaitSession::Subscribed connect(const Limits&) = 0;
  virtual const Error& error() const noexcept = 0;
  // The server has said that nobody is subscribed to this channel.
  virtual void saw_unheard() noexcept {}
  // Null if the waiter has the connection to itself.
  virtual const SharedInbox* shared() const noexcept { return nullptr; }
  // Whether the connection is open and there is nothing to read.
  virtual bool quiet() noexcept = 0;
  // Waits for the next message for this token.
  virtual Heard listen(const std::string& token, const Limits&) = 0;
};

// A connection that is subscribed to one channel. Used by one thread at a time.
class Subscription {
 public:
  // `name`: the channel without "redlease:inbox:". Empty: a new one that nobody else has.
  Subscription(Dialer&, std::shared_ptr<Observer>, std::string name = {});

  const std::string& name() const noexcept { return name_; }
  WaitSession::Subscribed connect(const Limits&);
  bool quiet() noexcept { return connection_ && connection_->quiet(); }
  void close() noexcept { connection_.reset(); }
  const Error& error() const noexcept { return error_; }

  // Waits for the next message for any token; valid until the next call. Null: `silence` says why there is none.
  const std::string* next(const Limits&, WaitSession::Silence& silence);

 private:
  Dialer& dialer_;
  const std::shared_ptr<Observer> observer_;
  const std::string name_;
  std::unique_ptr<Connection> connection_;
  std::optional<Waker> waker_;       // made for the first wait with a stop token
  bool closed_on_subscribe_{false};  // the last attempt ended so, after the handshake
  Error error_;
};

}  // namespace redlease::inline v0::detail
