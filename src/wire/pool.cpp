#include "pool.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include "../base/mutex.hpp"
#include "../base/nap.hpp"
#include "round_trip.hpp"

namespace redlease::inline v0::detail {

struct Pool::Shelves {
  // Threads that wait for a connection.
  struct Line {
    std::condition_variable_any called;
    std::size_t length{0};
  };

  Mutex mutex;
  std::vector<std::unique_ptr<Connection>> idle REDLEASE_GUARDED_BY(mutex);
  std::size_t counted REDLEASE_GUARDED_BY(mutex){0};                // idle and lent ones
  Deadline emptied_at REDLEASE_GUARDED_BY(mutex){Deadline::min()};  // the last close_idle()
  Line first REDLEASE_GUARDED_BY(mutex), last REDLEASE_GUARDED_BY(mutex);

  // Whether a connection is idle or a new one may be made.
  bool free(std::size_t bound) const REDLEASE_REQUIRES(mutex) { return !idle.empty() || counted < bound; }
  // Wakes the next waiting thread if a connection is free. Called whenever a connection becomes free or a line gets
  // shorter.
  void call_next(std::size_t bound) noexcept REDLEASE_REQUIRES(mutex) {
    if (first.length + last.length == 0 || !free(bound)) return;
    (first.length > 0 ? first : last).called.notify_one();
  }

  Mutex parked_mutex;  // a separate mutex, since it is held while parked connections are read
  std::deque<std::unique_ptr<Connection>> parked REDLEASE_GUARDED_BY(parked_mutex);
  std::atomic<bool> any_parked{false};

  RoundTrip round_trip;
};

Pool::Pool(Dialer& dialer, std::size_t bound, std::shared_ptr<Observer> observer)
    : dialer_(dialer), bound_(bound), observer_(std::move(observer)), shelves_(std::make_unique<Shelves>()) {
  const MutexLock lock(shelves_->mutex);
  shelves_->idle.reserve(bound_);  // so that give_back() never allocates
}

Pool::~Pool() = default;

LeaseClock::duration Pool::round_trip() const noexcept { return shelves_->round_trip.known(); }
void Pool::saw_round_trip(LeaseClock::duration took) noexcept { shelves_->round_trip.saw(took); }

Error Pool::none_free(const Limits& limits) const {
  if (limits.stop.stop_requested()) {
    return {Errc::cancelled,
            fmt::format("a stop was requested while waiting for a free connection to {}; nothing was sent",
                        dialer_.server())};
  }
  return {Errc::too_many_connections, fmt::format("all {} connections to {} were in use until the limit, and "
                                                  "ClientOptions::max_connections allows no more; nothing was sent",
                                                  bound_, dialer_.server())};
}

// Takes an idle connection, or reserves the right to make a new one: `idle` is then null.
std::optional<Error> Pool::reserve(const Limits& limits, Turn turn, std::unique_ptr<Connection>& idle) {
  Shelves& s = *shelves_;
  const MutexLock lock(s.mutex);
  const auto mine = [&]() REDLEASE_REQUIRES(s.mutex) {
    return s.free(bound_) && (turn == Turn::first || s.first.length == 0);
  };
  if (turn == Turn::now && !(mine() && s.last.length == 0)) return none_free(limits);
  if (!mine()) {
    Shelves::Line& line = turn == Turn::first ? s.first : s.last;
    ++line.length;
    Deadline now = LeaseClock::now();
    while (!mine() && now < limits.deadline && !limits.stop.stop_requested()) {
      line.called.wait_for(s.mutex, limits.stop, slice(limits.deadline, now), mine);
      now = LeaseClock::now();
    }
    --line.length;
    if (!mine()) {
      s.call_next(bound_);
      return none_free(limits);
    }
  }
  if (s.idle.empty()) {
    ++s.counted;
  } else {
    idle = std::move(s.idle.back());
    s.idle.pop_back();
  }
  s.call_next(bound_);
  return std::nullopt;
}

Result<Pool::Lent> Pool::take(const Limits& limits, Turn turn) {
  reap();
  for (;;) {
    std::unique_ptr<Connection> found;
    if (auto error = reserve(limits, turn, found)) return *std::move(error);
    if (found) {
      if (found->quiet()) return Lent(*this, std::move(found), true);
      forget_one();
      continue;
    }
    std::optional<Error> error;
    try {
      auto opened = dialer_.open(limits, observer_.get());
      if (opened.has_value()) {
        saw_round_trip(LeaseClock::now() - opened.value()->called_at());
        return Lent(*this, std::move(opened).value(), false);
      }
      error = opened.error();
    } catch (...) {
      forget_one();
      throw;
    }
    forget_one();
    return *std::move(error);
  }
}

// Closes the parked connections whose replies have all arrived.
void Pool::reap() noexcept {
  Shelves& s = *shelves_;
  if (!s.any_parked) return;
  const MutexLock lock(s.parked_mutex);
  std::erase_if(s.parked, [](const auto& parked) { return parked->drain_owed(); });
  s.any_parked = !s.parked.empty();
}

void Pool::give_back(std::unique_ptr<Connection> connection) noexcept {
  if (connection->broken()) {
    forget_one();
    return;
  }
  const MutexLock lock(shelves_->mutex);
  if (connection->called_at() <= shelves_->emptied_at) {
    --shelves_->counted;
  } else {
    shelves_->idle.push_back(std::move(connection));
  }
  shelves_->call_next(bound_);
}

void Pool::close_idle() noexcept {
  reap();
  {
    const MutexLock lock(shelves_->mutex);
    shelves_->emptied_at = LeaseClock::now();
  }
  drop_idle();
}

void Pool::drop_idle() noexcept {
  const MutexLock lock(shelves_->mutex);
  shelves_->counted -= shelves_->idle.size();
  shelves_->idle.clear();
}

void Pool::forget_one() noexcept {
  const MutexLock lock(shelves_->mutex);
  --shelves_->counted;
  shelves_->call_next(bound_);
}

void Pool::park(std::unique_ptr<Connection> connection) noexcept {
  if (!connection || connection->dead()) return;
  reap();
  std::unique_ptr<Connection> oldest;  // closed outside the lock
  Shelves& s = *shelves_;
  const MutexLock lock(s.parked_mutex);
  try {
    s.parked.push_back(std::move(connection));
  } catch (...) {
    return;
  }
  s.any_parked = true;
  if (s.parked.size() > max_parked) {
    oldest = std::move(s.parked.front());
    s.parked.pop_front();
  }
}

}  // namespace redlease::inline v0::detail
