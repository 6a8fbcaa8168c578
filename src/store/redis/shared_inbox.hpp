#pragma once
#include <condition_variable>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <unordered_map>

#include "../../base/event_queue.hpp"
#include "../../base/mutex.hpp"
#include "../../wire/background_timeout.hpp"
#include "inbox.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// One subscription for many waiters. A thread reads it and passes each message to its waiter. The thread runs while
// there are waiters.
class SharedInbox {
 public:
  // One waiter's access to the inbox.
  class Ticket final : public Inbox {
   public:
    Ticket(std::shared_ptr<SharedInbox> inbox, std::string token)
        : inbox_(std::move(inbox)), token_(std::move(token)) {}
    ~Ticket() override;
    const std::string& name() const noexcept override { return inbox_->subscription_.name(); }
    WaitSession::Subscribed connect(const Limits&) override;
    bool quiet() noexcept override { return false; }  // a ticket is not lent again
    Heard listen(const std::string& token, const Limits&) override;
    const Error& error() const noexcept override { return error_; }
    void saw_unheard() noexcept override { unheard_ = connected_; }
    const SharedInbox* shared() const noexcept override { return inbox_.get(); }

   private:
    friend class SharedInbox;
    WaitSession::Subscribed await(const Limits&);

    const std::shared_ptr<SharedInbox> inbox_;
    const std::string token_;
    Error error_;
    bool connected_{false};  // the last time that this waiter looked
    bool unheard_{false};    // since then, the server has said that nobody is subscribed
    // Guarded by the inbox's mutex.
    std::optional<std::string> message_;
    std::size_t seen_losses_{0};
    std::condition_variable_any woken_;
  };

  // A ticket that is connected already; null if the inbox is not connected.
  static std::unique_ptr<Ticket> join(const std::shared_ptr<SharedInbox>&, const std::string& token);

  SharedInbox(Dialer&, std::shared_ptr<Observer>);
  SharedInbox(const SharedInbox&) = delete;
  SharedInbox& operator=(const SharedInbox&) = delete;
  ~SharedInbox() = default;

 private:
  enum class State : std::uint8_t { down, up, refused };

  // Keeps the thread's events until a waiter passes them to the program's Observer. The thread cannot call it: a method
  // of it may take long, or destroy the Client, and the owner of this thread with it.
  class Postponed final : public Observer {
   public:
    void connected(const Event&) noexcept override;
    void tell(Observer&, std::string_view server) noexcept;

   private:
    Mutex mutex_;
    EventQueue events_ REDLEASE_GUARDED_BY(mutex_);
  };

  void run(const std::stop_token&) noexcept;
  void tell() noexcept;
  void end() REDLEASE_REQUIRES(mutex_);
  bool over() REDLEASE_REQUIRES(mutex_);
  bool connect(const std::stop_token&);
  void deliver(const std::string& message);

  Dialer& dialer_;
  const std::shared_ptr<Observer> observer_;
  const std::shared_ptr<Postponed> postponed_;  // null: there is no observer
  Subscription subscription_;                   // used by the thread
  BackgroundTimeout connect_timeout_;
  Mutex mutex_;
  std::condition_variable_any changed_;
  State state_ REDLEASE_GUARDED_BY(mutex_){State::down};
  Error error_ REDLEASE_GUARDED_BY(mutex_);  // of the last attempt
  bool running_ REDLEASE_GUARDED_BY(mutex_){false};
  std::size_t attempts_ REDLEASE_GUARDED_BY(mutex_){0};  // finished attempts to connect
  std::size_t losses_ REDLEASE_GUARDED_BY(mutex_){0};
  std::unordered_map<std::string_view, Ticket*> waiting_ REDLEASE_GUARDED_BY(mutex_);  // by their tokens
  std::jthread thread_;  // the last member: it uses the others
};

}  // namespace redlease::inline v0::detail
