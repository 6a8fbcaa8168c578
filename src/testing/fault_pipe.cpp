#include "fault_pipe.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

namespace redlease::inline v0::detail {
namespace {

// So that adding it to a time does not overflow.
Millis limited(Millis delay) { return std::min<Millis>(delay, std::chrono::hours(24)); }

}  // namespace

void FaultPipe::arrived(std::string_view bytes) {
  received_ += bytes.size();
  chunks_.push_back({TestClock::now(), std::string(bytes)});
}

TestTime FaultPipe::due(const Chunk& chunk) const {
  return std::max(chunk.arrival + limited(faults.delay), faults.dribble > 0 ? next_dribble_ : TestTime::min());
}

TestTime FaultPipe::end_due() const {
  return end_ && !end_taken_ && chunks_.empty() ? *end_ + limited(faults.delay) : TestTime::max();
}

TestTime FaultPipe::next_due() const {
  if (faults.withhold || blocked_) return TestTime::max();
  return chunks_.empty() ? end_due() : due(chunks_.front());
}

bool FaultPipe::take_end() {
  if (faults.withhold || end_due() > TestClock::now()) return false;
  return end_taken_ = true;
}

void FaultPipe::deliver(int destination) {
  blocked_ = false;
  while (!chunks_.empty() && !faults.withhold) {
    if (cut_reached()) {
      chunks_.clear();
      return;
    }
    Chunk& chunk = chunks_.front();
    const TestTime now = TestClock::now();
    if (due(chunk) > now) return;

    std::size_t size = chunk.bytes.size();
    if (faults.dribble > 0) size = std::min(size, faults.dribble);
    if (faults.cut_after)
      size = static_cast<std::size_t>(std::min<std::uint64_t>(size, *faults.cut_after - delivered_));
    const ssize_t sent = ::send(destination, chunk.bytes.data(), size, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0) {
      blocked_ = errno == EAGAIN || errno == EINTR;
      if (!blocked_) chunks_.clear();  // the receiver is gone
      return;
    }
    delivered_ += static_cast<std::uint64_t>(sent);
    next_dribble_ = now + limited(faults.every);
    chunk.bytes.erase(0, static_cast<std::size_t>(sent));
    if (chunk.bytes.empty()) chunks_.pop_front();
  }
}

}  // namespace redlease::inline v0::detail
