#include "shared_inbox.hpp"

#include "queue_entry.hpp"

#include <chrono>
#include <new>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include "../../base/nap.hpp"
#include "../../os/thread.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis idle_time{500};  // without a waiter, before the thread ends
constexpr Millis refusal_backoff{5'000};

}  // namespace

SharedInbox::SharedInbox(Dialer& dialer, std::shared_ptr<Observer> observer)
    : dialer_(dialer),
      observer_(std::move(observer)),
      postponed_(observer_ ? std::make_shared<Postponed>() : nullptr),
      subscription_(dialer, postponed_) {}

void SharedInbox::Postponed::connected(const Event& event) noexcept {
  try {
    auto error = event.error == nullptr ? nullptr : std::make_shared<const Error>(*event.error);
    const MutexLock lock(mutex_);
    events_.add(&Observer::connected, {}, event, std::move(error));
  } catch (const std::bad_alloc&) {
    // The event is dropped.
  }
}

void SharedInbox::Postponed::tell(Observer& observer, std::string_view server) noexcept {
  EventQueue events;
  {
    const MutexLock lock(mutex_);
    events.take(events_);
  }
  events.tell(observer, server, Deadline::max());
}

void SharedInbox::tell() noexcept {
  if (postponed_) postponed_->tell(*observer_, dialer_.server());
}

std::unique_ptr<SharedInbox::Ticket> SharedInbox::join(const std::shared_ptr<SharedInbox>& inbox,
                                                       const std::string& token) {
  auto ticket = std::make_unique<Ticket>(inbox, token);
  const MutexLock lock(inbox->mutex_);
  if (inbox->state_ != State::up) return nullptr;
  inbox->waiting_.emplace(ticket->token_, ticket.get());
  ticket->seen_losses_ = inbox->losses_;
  ticket->connected_ = true;
  return ticket;
}

SharedInbox::Ticket::~Ticket() {
  {
    const MutexLock lock(inbox_->mutex_);
    inbox_->waiting_.erase(token_);
  }
  inbox_->tell();
}

WaitSession::Subscribed SharedInbox::Ticket::connect(const Limits& limits) {
  const WaitSession::Subscribed result = await(limits);
  inbox_->tell();
  return result;
}

WaitSession::Subscribed SharedInbox::Ticket::await(const Limits& limits) {
  SharedInbox& all = *inbox_;
  const MutexLock lock(all.mutex_);
  all.connect_timeout_.extend_to(limits);
  all.waiting_.emplace(token_, this);
  message_.reset();
  if (unheard_ && seen_losses_ == all.losses_ && all.state_ == State::up) {
    // No loss was noticed, so the connection was lost without a sign. The thread ends at once, and the next one
    // connects again.
    all.state_ = State::down;
    all.thread_.request_stop();
  }
  const std::size_t attempts = all.attempts_;
  while (all.state_ == State::down && all.attempts_ == attempts && !limits.stop.stop_requested() &&
         LeaseClock::now() < limits.deadline) {
    if (!all.running_) {
      try {
        all.thread_ = start_thread("redlease-inbox", [&all](const std::stop_token& stop) { all.run(stop); });
      } catch (const std::system_error& error) {
        error_ = {Errc::connect_failed, fmt::format("no thread to listen on: {}", error.what())};
        return WaitSession::Subscribed::no;
      }
      all.running_ = true;
    }
    all.changed_.wait_for(all.mutex_, limits.stop, slice(limits.deadline), [&]() REDLEASE_REQUIRES(all.mutex_) {
      return all.state_ != State::down || all.attempts_ != attempts || !all.running_;
    });
  }
  seen_losses_ = all.losses_;
  error_ = all.error_;
  connected_ = all.state_ == State::up;
  unheard_ = false;
  if (connected_) return WaitSession::Subscribed::yes;
  return all.state_ == State::refused ? WaitSession::Subscribed::refused : WaitSession::Subscribed::no;
}

Inbox::Heard SharedInbox::Ticket::listen(const std::string&, const Limits& limits) {
  SharedInbox& all = *inbox_;
  const MutexLock lock(all.mutex_);
  for (;;) {
    // First, since a grant that came after a loss may be from another server, with another clock.
    if (all.losses_ != seen_losses_) return {WaitSession::Silence::inbox_lost, {}};
    if (message_) return {{}, std::exchange(message_, std::nullopt)};
    if (limits.stop.stop_requested()) return {WaitSession::Silence::stopped, {}};
    if (LeaseClock::now() >= limits.deadline) return {WaitSession::Silence::time_is_up, {}};
    woken_.wait_for(all.mutex_, limits.stop, slice(limits.deadline), [&]() REDLEASE_REQUIRES(all.mutex_) {
      return message_.has_value() || all.losses_ != seen_losses_;
    });
  }
}

void SharedInbox::run(const std::stop_token& stop) noexcept {
  try {
    bool up = false;
    while (!stop.stop_requested()) {
      if (!up) {
        {
          const MutexLock lock(mutex_);
          if (over()) return;
        }
        if (!(up = connect(stop))) continue;
      }
      WaitSession::Silence silence{};
      if (const std::string* message = subscription_.next({deadline_in(idle_time), stop}, silence)) {
        deliver(*message);
        continue;
      }
      const MutexLock lock(mutex_);
      if (silence == WaitSession::Silence::inbox_lost) {
        up = false;
        state_ = State::down;
        ++losses_;
        for (const auto& [token, ticket] : waiting_) ticket->woken_.notify_one();
      } else if (over()) {
        return;
      }
    }
  } catch (...) {
    // Out of memory or descriptors. The waiters still ask once a heartbeat, and the next one to connect starts the
    // thread again.
    const MutexLock lock(mutex_);
    ++attempts_;
  }
  const MutexLock lock(mutex_);
  end();
  ++losses_;
  for (const auto& [token, ticket] : waiting_) ticket->woken_.notify_one();
  changed_.notify_all();
}

// The last that the thread does.
void SharedInbox::end() {
  subscription_.close();
  running_ = false;
  state_ = State::down;
}

// Closes the inbox if nobody waits. True: the thread ends.
bool SharedInbox::over() {
  if (!waiting_.empty()) return false;
  end();
  return true;
}

bool SharedInbox::connect(const std::stop_token& stop) {
  const WaitSession::Subscribed result = subscription_.connect({deadline_in(connect_timeout_.get()), stop});
  {
    const MutexLock lock(mutex_);
    ++attempts_;
    error_ = subscription_.error();
    state_ = result == WaitSession::Subscribed::yes ? State::up : State::down;
    if (result == WaitSession::Subscribed::refused) state_ = State::refused;
    changed_.notify_all();
    if (state_ == State::up) return true;
  }
  nap({deadline_in(result == WaitSession::Subscribed::refused ? refusal_backoff : Millis(50)), stop});
  return false;
}

void SharedInbox::deliver(const std::string& message) {
  const MutexLock lock(mutex_);
  const auto it = waiting_.find(GrantMessage::token(message));
  if (it == waiting_.end()) return;
  it->second->message_ = message;
  it->second->woken_.notify_one();
}

}  // namespace redlease::inline v0::detail
