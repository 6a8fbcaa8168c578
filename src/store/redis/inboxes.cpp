#include "inboxes.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "../../os/thread.hpp"
#include "queue_entry.hpp"
#include "redlease/observer.hpp"
#include "shared_inbox.hpp"

namespace redlease::inline v0::detail {

namespace {

class OwnInbox final : public Inbox {
 public:
  OwnInbox(Dialer& dialer, std::shared_ptr<Observer> observer) : subscription_(dialer, std::move(observer)) {}
  const std::string& name() const noexcept override { return subscription_.name(); }
  const Error& error() const noexcept override { return subscription_.error(); }
  WaitSession::Subscribed connect(const Limits& limits) override { return subscription_.connect(limits); }
  bool quiet() noexcept override { return subscription_.quiet(); }
  Heard listen(const std::string& token, const Limits& limits) override {
    for (;;) {
      Heard heard;
      const std::string* const message = subscription_.next(limits, heard.silence);
      if (message == nullptr) return heard;
      if (!GrantMessage::is_for(*message, token)) continue;  // for the inbox's former user
      heard.message = *message;
      return heard;
    }
  }

 private:
  Subscription subscription_;
};

}  // namespace

Inboxes::Inboxes(Dialer& dialer, std::size_t bound, std::shared_ptr<Observer> observer)
    : dialer_(dialer), bound_(bound), observer_(std::move(observer)) {}

Inboxes::~Inboxes() = default;

std::unique_ptr<Inbox> Inboxes::at_hand(const std::string& token) {
  for (;;) {
    std::unique_ptr<Inbox> found;
    std::shared_ptr<SharedInbox> shared;
    {
      const MutexLock lock(mutex_);
      if (!idle_.empty()) {
        found = std::move(idle_.back().inbox);
        idle_.pop_back();
      } else if (own_ >= bound_) {
        shared = shared_;
      }
    }
    if (!found) return shared ? SharedInbox::join(shared, token) : nullptr;
    if (found->quiet()) return found;
    give_back(std::move(found), false);
  }
}

std::unique_ptr<Inbox> Inboxes::fresh(const std::string& token) {
  std::shared_ptr<SharedInbox> shared;
  {
    const MutexLock lock(mutex_);
    if (own_ < bound_) {
      auto own = std::make_unique<OwnInbox>(dialer_, observer_);
      idle_.reserve(own_ + 1);  // so that give_back() does not allocate
      ++own_;
      return own;
    }
    if (!shared_) shared_ = std::make_shared<SharedInbox>(dialer_, observer_);
    shared = shared_;
  }
  return std::make_unique<SharedInbox::Ticket>(std::move(shared), token);
}

void Inboxes::give_back(std::unique_ptr<Inbox> inbox, bool clean) noexcept {
  std::shared_ptr<SharedInbox> retired;  // destroyed, as is `inbox`, after the mutex is released
  const MutexLock lock(mutex_);
  if (const SharedInbox* shared = inbox->shared()) {
    if (!clean && shared == shared_.get()) retired.swap(shared_);
    return;
  }
  if (clean && !sweeping_) {
    try {
      sweeper_ = start_thread("redlease-sweep", [this](const std::stop_token& stop) { sweep(stop); });
      sweeping_ = true;
    } catch (...) {
      clean = false;  // without the thread nobody would close it
    }
  }
  if (clean) {
    idle_.push_back({std::move(inbox), LeaseClock::now()});
  } else {
    --own_;
  }
}

void Inboxes::sweep(const std::stop_token& stop) noexcept {
  std::unique_ptr<Inbox> old;
  while (!stop.stop_requested()) {
    old.reset();
    const MutexLock lock(mutex_);
    if (idle_.empty()) {
      sweeping_ = false;
      return;
    }
    // The front one has been idle for longest, since the latest one that was given back is lent first.
    const auto left = deadline_after(idle_.front().since, idle_limit) - LeaseClock::now();
    if (left <= LeaseClock::duration::zero()) {
      old = std::move(idle_.front().inbox);
      idle_.erase(idle_.begin());
      --own_;
    } else {
      never_.wait_for(mutex_, stop, left, [] { return false; });
    }
  }
}

void Inboxes::refused(const Error& error) noexcept {
  {
    const MutexLock lock(mutex_);
    if (std::exchange(told_, true)) return;
  }
  if (observer_) observer_->unheard({.server = dialer_.server(), .error = &error});
}

}  // namespace redlease::inline v0::detail
