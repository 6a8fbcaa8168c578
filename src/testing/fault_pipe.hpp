#pragma once
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "eventually.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::inline v0::detail {

/// The bytes on their way in one direction. Does no reading and no polling.
class FaultPipe {
 public:
  DirectionFaults faults;

  void arrived(std::string_view bytes);
  void ended() { end_ = TestClock::now(); }

  /// Hands what is due to the socket. When it must wait for a time, that is next_due(); for the socket, blocked().
  void deliver(int destination);

  bool has_ended() const { return end_.has_value(); }
  /// True once: when the sender has closed, everything it had sent was delivered or dropped, and the receiver is to
  /// learn of the end.
  bool take_end();
  bool cut_reached() const { return faults.cut_after && delivered_ >= *faults.cut_after; }
  bool blocked() const { return blocked_; }
  TestTime next_due() const;
  std::uint64_t received_bytes() const { return received_; }
  std::uint64_t delivered_bytes() const { return delivered_; }

 private:
  struct Chunk {
    TestTime arrival;
    std::string bytes;
  };
  TestTime due(const Chunk&) const;
  TestTime end_due() const;  // max(): not yet known, or taken

  std::deque<Chunk> chunks_;
  TestTime next_dribble_{TestTime::min()};
  std::uint64_t received_{};
  std::uint64_t delivered_{};
  bool blocked_{};
  std::optional<TestTime> end_;
  bool end_taken_{};
};

}  // namespace redlease::inline v0::detail
