#include "redlease/detail/lease/call_queue.hpp"

namespace redlease::inline v0::detail {

Task<void> CallQueue::Place::await_turn(Loop& loop, const Cancellation& cancellation) {
  Broadcast::Listener changed(loop, is_first_);
  while (!has_turn() && !loop.expired(cancellation)) co_await changed.wait(cancellation);
}

}  // namespace redlease::inline v0::detail
