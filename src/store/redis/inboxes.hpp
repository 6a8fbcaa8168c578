#pragma once
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "../../base/mutex.hpp"
#include "../../wire/dialer.hpp"
#include "inbox.hpp"
#include "redlease/clock.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// The inboxes of one client at one server. Up to `bound` waiters have a connection each, which they read themselves: a
// thread in between would cost a thread switch, most of the time of a hand-over. All other waiters share one
// connection. Thread-safe. Must outlive the inboxes that it lends.
class Inboxes {
 public:
  static constexpr Millis idle_limit{500};  // an unused inbox is closed after this time

  Inboxes(Dialer&, std::size_t bound, std::shared_ptr<Observer>);
  Inboxes(const Inboxes&) = delete;
  Inboxes& operator=(const Inboxes&) = delete;
  ~Inboxes();

  // An inbox for this token that is connected already; null if there is none.
  std::unique_ptr<Inbox> at_hand(const std::string& token);
  // An inbox for this token that must be connected first.
  std::unique_ptr<Inbox> fresh(const std::string& token);
  // `clean`: no grant for its last user can arrive any more. If not clean, its name is never used again.
  void give_back(std::unique_ptr<Inbox>, bool clean) noexcept;

  // Tells the observer, once, that waiters cannot be woken at this server, and why.
  void refused(const Error&) noexcept;

  // Some services refuse PUBLISH in scripts, and a waiter must know that before its turn comes. A cluster sends each
  // message to all nodes, so a probe that succeeds counts for all waiters for a second.
  bool needs_publish_probe() const noexcept { return LeaseClock::now() >= next_probe_.load(); }
  void on_publish_allowed() noexcept { next_probe_ = deadline_in(Millis(1'000)); }

 private:
  struct Idle {
    std::unique_ptr<Inbox> inbox;
    Deadline since;
  };
  void sweep(const std::stop_token&) noexcept;

  Dialer& dialer_;
  const std::size_t bound_;
  const std::shared_ptr<Observer> observer_;
  std::atomic<Deadline> next_probe_{Deadline::min()};
  Mutex mutex_;
  std::condition_variable_any never_;
  std::vector<Idle> idle_ REDLEASE_GUARDED_BY(mutex_);
  std::size_t own_ REDLEASE_GUARDED_BY(mutex_){0};  // inboxes with a connection of their own, idle and lent
  std::shared_ptr<SharedInbox> shared_ REDLEASE_GUARDED_BY(mutex_);
  bool sweeping_ REDLEASE_GUARDED_BY(mutex_){false};
  bool told_ REDLEASE_GUARDED_BY(mutex_){false};
  std::jthread sweeper_;  // the last member: it uses the others
};

}  // namespace redlease::inline v0::detail
