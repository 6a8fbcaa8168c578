#pragma once
// Admission control: which requests a connection takes while its server is slow. A request that is sent too late is
// executed, ends as unknown and needs a withdrawal, so an overloaded server would spend all its time on work that
// nobody gets. No I/O, no clock.
#include <algorithm>
#include <cstddef>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/resp/round_trip.hpp"

namespace redlease::inline v0::detail {

// When a request was made, and by when its caller needs the reply.
struct RequestTime {
  Deadline begun, deadline;
};

// Predicts how long a reply will take, from the latest one. By Little's law, the server needs at most that latency
// divided by the requests that were in flight for each request. What exceeds the round trip is queueing delay. On a
// long path the estimate is too high at first, and falls as more requests are in flight, like TCP's slow start.
class LatencyModel {
 public:
  // Below so many requests in flight, only one that would come too late is refused: the model needs replies.
  static constexpr std::size_t min_window = 32;

  // `depth`: the requests that were in flight once this one was sent.
  void on_reply(LeaseClock::duration latency, std::size_t depth) noexcept {
    if (depth <= min_window || latency < round_trip_.known()) round_trip_.record(latency);
    time_per_request_ = latency / static_cast<LeaseClock::rep>(std::max(depth, min_window));
  }

  // In the following, `silence` is how long the requests in flight have had no reply.
  LeaseClock::duration latency(std::size_t in_flight, LeaseClock::duration silence) const noexcept {
    return round_trip_.known() + queueing_delay(in_flight, silence);
  }

  // The queueing delay is held to a quarter of the request's timeout, so that a release behind it still gets its reply.
  // The time that is left must allow for twice the delay.
  bool admits(const RequestTime& request, Deadline now, std::size_t in_flight,
              LeaseClock::duration silence) const noexcept {
    const LeaseClock::duration delay = queueing_delay(in_flight, silence);
    if (in_flight >= min_window && delay > time_left(request.deadline, request.begun) / 4) return false;
    return round_trip_.known() + 2 * delay < time_left(request.deadline, now);
  }

 private:
  LeaseClock::duration queueing_delay(std::size_t in_flight, LeaseClock::duration silence) const noexcept {
    const LeaseClock::duration backlog = time_per_request_ * static_cast<LeaseClock::rep>(in_flight);
    return std::max({backlog, silence, round_trip_.known()}) - round_trip_.known();
  }

  RoundTrip round_trip_;
  LeaseClock::duration time_per_request_{};
};

// Returns the waiting request that goes next, or null. That is the oldest while it can still be answered in time, and
// otherwise the newest (adaptive LIFO): under overload the oldest is always about to time out.
//
// `admits(request, may_probe)` decides. With `may_probe`, an idle connection takes any request, since only a reply can
// correct a prediction that is out of date.
template <class T, class Tag, class Admits>
T* next_admitted(const IntrusiveList<T, Tag>& waiting, const Admits& admits) {
  if (waiting.empty()) return nullptr;
  if (admits(*waiting.front(), false)) return waiting.front();
  return admits(*waiting.back(), true) ? waiting.back() : nullptr;
}

}  // namespace redlease::inline v0::detail
