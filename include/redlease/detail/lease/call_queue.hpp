#pragma once
// A CallQueue lets the asynchronous reads and writes of one lease run one after another, and its release after them.
// Sending them in order would not be enough, since one may be repeated, or use the connection for large values.
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// Thread-safe.
class CallQueue {
 public:
  // A place in the queue, from its construction to its destruction.
  class Place : public ListHook<> {
   public:
    explicit Place(CallQueue& queue) noexcept : queue_(queue) {
      const MutexLock lock(queue_.mutex_);
      queue_.places_.push_back(*this);
    }
    ~Place() {
      const MutexLock lock(queue_.mutex_);
      unlink();
      if (Place* const first = queue_.places_.front()) first->is_first_.notify_all();
    }

    // Waits until no earlier place is left, the deadline passes or a stop is requested.
    Task<void> await_turn(Loop&, const Cancellation&);

   private:
    bool has_turn() const noexcept {
      const MutexLock lock(queue_.mutex_);
      return queue_.places_.front() == this;
    }

    CallQueue& queue_;
    Broadcast is_first_;
  };

  bool empty() noexcept {
    const MutexLock lock(mutex_);
    return places_.empty();
  }

 private:
  Mutex mutex_;
  IntrusiveList<Place> places_ REDLEASE_GUARDED_BY(mutex_);
};

}  // namespace redlease::inline v0::detail
