#pragma once
// A connection to each server of a quorum, and the loop that polls them.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "../../os/waker.hpp"
#include "../../plan/quorum_round.hpp"
#include "../redis/pipeline.hpp"
#include "quorum_nodes.hpp"
#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// How long the first requests wait for servers that are still being connected to.
inline constexpr Millis longest_introduction{100};

// Used by one thread at a time, except for wake().
class Lanes {
 public:
  explicit Lanes(QuorumNodes&);

  std::size_t size() const noexcept { return pipelines_.size(); }
  Pipeline& operator[](std::size_t node) noexcept { return *pipelines_[node]; }

  // The timeout of what may outlast a call: connecting, and requests whose replies nobody waits for. It is that of the
  // current call, but at least 1 s, so that a short call still leaves connections for the next.
  LeaseClock::duration timeout() const noexcept { return std::max<LeaseClock::duration>(timeout_, Millis(1'000)); }
  void set_timeout(LeaseClock::duration timeout) noexcept { timeout_ = timeout; }

  // Waits until something has happened, and for at most a second. Reads what has arrived.
  void poll(Deadline until, Pipeline::Listener&);
  // Notes that the server was running when this request was sent. The answer may be read much later, so the time of
  // reading proves nothing.
  void heard(const Pipeline::Request& request) noexcept {
    nodes_.heard(request.number, request.limit - request.op_timeout);
  }
  // When the last poll() ended.
  Deadline polled_at() const noexcept { return polled_at_; }
  // Ends the current poll(), or the next one.
  void wake() const noexcept { woken_.set(); }

  // Changes when one of the connections is lost or given up. As long as it stays the same, requests arrive in order.
  std::uint64_t serial() noexcept;

  // The median of upper bounds of the servers' clocks, in microseconds; 0: none is known.
  std::int64_t server_time() const noexcept;

  // An attempt to connect to a server that has ended since the last call; the next call may return another.
  std::optional<std::pair<std::size_t, Pipeline::Attempt>> attempt();

 private:
  QuorumNodes& nodes_;
  Waker woken_;
  std::vector<std::unique_ptr<Pipeline>> pipelines_;  // by node
  LeaseClock::duration timeout_{};
  Deadline polled_at_{Deadline::min()};
  std::uint64_t serial_{0}, breaks_{0};
};

}  // namespace redlease::inline v0::detail
