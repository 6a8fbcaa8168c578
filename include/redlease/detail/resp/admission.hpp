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

// Predicts how long a reply will take, from the replies so far.
//
// The latency of a reply has two parts: the distance to the server, which is the same for one request as for a
// thousand, and the server's work. A single reply does not tell them apart. A healthy server that is 100 ms away looks
// just like a near one on which another client runs commands of 100 ms. So there are two predictions:
//
// - The cautious one takes the whole latency for work. By Little's law, a request then costs that latency divided
//   by the requests that were in flight. This never overloads a server, but alone it would refuse bursts on a long
//   path.
// - The hopeful one takes the shortest latency that the connection has seen for the distance, and only the rest for
//   work. It is wrong if the server has been slow ever since the connection was opened. So it is trusted only step by
//   step, as in TCP's slow start, and it remembers what full pipelines have cost.
//
// With a server that is near, the two are the same.
class LatencyModel {
 public:
  // Below so many requests in flight, only one that would come too late is refused: the model needs replies.
  static constexpr std::size_t min_window = 32;

  // `depth`: the requests that were in flight once this one was sent.
  void on_reply(LeaseClock::duration latency, std::size_t depth) noexcept {
    const bool is_first = round_trip_.known() == LeaseClock::duration::zero();
    if (is_first || latency < distance_) distance_ = latency;
    if (depth <= min_window || latency < round_trip_.known()) round_trip_.record(latency);
    max_depth_ = std::max(max_depth_, depth);

    const auto requests = static_cast<LeaseClock::rep>(std::max(depth, min_window));
    latency_per_request_ = latency / requests;
    work_per_request_ = (latency - distance_) / requests;
    if (depth > min_window) remember_work();
  }

  // The connection has had nothing to do for a while, so what it knows about the server's load is out of date. One
  // stall would otherwise make it refuse the next burst, however much later that comes.
  void on_long_idle() noexcept {
    work_per_request_ = remembered_work_ = {};
    max_depth_ = min_window;
  }

  LeaseClock::duration distance() const noexcept { return distance_; }

  // In the following, `silence` is how long the requests in flight have had no reply.
  LeaseClock::duration latency(std::size_t in_flight, LeaseClock::duration silence) const noexcept {
    return std::max({hopeful_latency(in_flight), silence, round_trip_.known()});
  }

  // The queueing delay is held to a quarter of the request's timeout, so that a release behind it still gets its reply.
  // The time that is left must allow for twice the delay.
  bool admits(const RequestTime& request, Deadline now, std::size_t in_flight,
              LeaseClock::duration silence) const noexcept {
    const LeaseClock::duration left = time_left(request.deadline, now);
    const LeaseClock::duration round_trip = round_trip_.known();
    const LeaseClock::duration predicted =
        may_hope(in_flight, left) ? hopeful_latency(in_flight) : cautious_latency(in_flight);
    const LeaseClock::duration delay = std::max({predicted, silence, round_trip}) - round_trip;
    if (in_flight >= min_window && delay > time_left(request.deadline, request.begun) / 4) return false;
    return round_trip + 2 * delay < left;
  }

 private:
  // The hopeful prediction is trusted for up to so many times the requests that were in flight before.
  static constexpr std::size_t max_growth = 4;
  // About so many fast replies make the model forget a slow one.
  static constexpr LeaseClock::rep replies_to_forget = 256;

  LeaseClock::duration cautious_latency(std::size_t in_flight) const noexcept {
    return latency_per_request_ * static_cast<LeaseClock::rep>(in_flight);
  }

  LeaseClock::duration hopeful_latency(std::size_t in_flight) const noexcept {
    const LeaseClock::duration work = std::max(work_per_request_, remembered_work_);
    return std::min(distance_ + work * static_cast<LeaseClock::rep>(in_flight), cautious_latency(in_flight));
  }

  // A request that cannot wait one more round trip for the next step has nothing to lose.
  bool may_hope(std::size_t in_flight, LeaseClock::duration left) const noexcept {
    return in_flight < max_growth * max_depth_ || left < 2 * distance_;
  }

  // An overloaded server answers quickly whenever its queue has drained. If one such reply could undo what the slow
  // ones have shown, the connection would flood the server again and again.
  void remember_work() noexcept {
    const LeaseClock::duration faded = remembered_work_ - remembered_work_ / replies_to_forget;
    remembered_work_ = std::max(work_per_request_, faded);
  }

  LeaseClock::duration distance_{};
  // The latency with few requests in flight. Unlike the distance, it grows when other clients load the server.
  RoundTrip round_trip_;
  LeaseClock::duration latency_per_request_{}, work_per_request_{};  // by the latest reply
  LeaseClock::duration remembered_work_{};  // for each request, by the replies of full pipelines
  std::size_t max_depth_{min_window};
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
