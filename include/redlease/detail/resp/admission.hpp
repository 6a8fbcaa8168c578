#pragma once
// Admission control decides which acquires a connection sends while its server is slow. If a request is sent too late,
// the server executes it after its caller has timed out, and the client must then withdraw its token. An overloaded
// server would spend all its time on such useless work.
//
// Each Connection has a LatencyModel, and uses it under the lock of its event loop. Nothing here does I/O or reads a
// clock.
#include <algorithm>
#include <cstddef>

#include "redlease/detail/base/backoff.hpp"
#include "redlease/detail/base/intrusive_list.hpp"
#include "redlease/detail/resp/round_trip.hpp"

namespace redlease::inline v0::detail {

// When a request was made, and by when its caller needs the reply.
struct RequestTime {
  // Returns for how long the request may have to wait behind other requests at the server.
  LeaseClock::duration max_queueing_delay() const noexcept { return time_left(deadline, begun) / queueing_divisor; }

  Deadline begun, deadline;
  int queueing_divisor{4};  // by default, a quarter of the request's time may be spent in the server's queue
};

// Predicts how long a reply will take, from the replies so far.
//
// The latency of a reply has two parts: the distance to the server, which is the same for one request as for a
// thousand, and the server's work. A single reply does not tell them apart. A healthy server that is 100 ms away looks
// just like a near one on which another client runs commands of 100 ms. So there are two predictions:
//
// - The cautious prediction assumes that the whole latency is work. By Little's law, one request then costs that
//   latency divided by the number of requests that were in flight. This never overloads a server, but on its own it
//   would refuse bursts of requests to a server that is far away.
// - The optimistic prediction assumes that the shortest recent latency is the distance, and that only the rest is work.
//   That is wrong if the server has been slow all that time. So the number of requests in flight is raised only step by
//   step, as in TCP's slow start, and the model remembers how much work a request took when many were in flight.
//
// With a server that is near, the two are the same.
class LatencyModel {
 public:
  // With fewer requests in flight than this, a request is refused only if its reply would miss its deadline.
  // RequestTime::max_queueing_delay() is ignored then, because the model needs replies to learn from.
  static constexpr std::size_t min_window = 32;

  // Records how long a reply took. `depth` is the number of requests that were in flight just after its request was
  // sent.
  void on_reply(LeaseClock::duration latency, std::size_t depth, Deadline now) noexcept {
    if (depth >= min_window) loaded_at_ = now;
    update_distance(latency, now);
    if (depth <= min_window || latency < round_trip_.known()) round_trip_.record(latency);
    max_depth_ = std::max(max_depth_, depth);

    const auto requests = static_cast<LeaseClock::rep>(std::max(depth, min_window));
    latency_per_request_ = latency / requests;
    work_per_request_ = (latency - distance_) / requests;
    if (depth > min_window) remember_work();
  }

  // Forgets the server's load. The Connection calls this after it has been idle for a while. Otherwise one stall of the
  // server would make the model refuse the next burst of requests, however much later that comes.
  void forget_load() noexcept {
    work_per_request_ = remembered_work_ = {};
    max_depth_ = min_window;
  }

  LeaseClock::duration distance() const noexcept { return distance_; }

  // Predicts the latency of a request that is sent now. `silence` is how long the requests in flight have gone without
  // any reply.
  LeaseClock::duration latency(std::size_t in_flight, LeaseClock::duration silence) const noexcept {
    return std::max({optimistic_latency(in_flight), silence, round_trip_.known()});
  }

  // Returns whether a request should be sent now. The queueing delay is the time for which the request is predicted to
  // wait behind other requests. That delay must not exceed RequestTime::max_queueing_delay(), so that a release which
  // is sent after the request is still answered in time. In addition, the time until the request's deadline must be
  // enough for a round trip plus twice the queueing delay.
  bool admits(const RequestTime& request, Deadline now, std::size_t in_flight,
              LeaseClock::duration silence) const noexcept {
    const LeaseClock::duration left = time_left(request.deadline, now);
    const LeaseClock::duration round_trip = round_trip_.known();
    const LeaseClock::duration predicted =
        trusts_optimistic(in_flight, left) ? optimistic_latency(in_flight) : cautious_latency(in_flight);
    const LeaseClock::duration delay = std::max({predicted, silence, round_trip}) - round_trip;
    if (in_flight >= min_window && delay > request.max_queueing_delay()) return false;
    return round_trip + 2 * delay < left;
  }

 private:
  // The optimistic prediction, which blames only part of the latency on the server, is trusted only up to a certain
  // number of requests in flight. That number is max_growth times the largest `depth` that on_reply() has recorded.
  static constexpr std::size_t max_growth = 4;
  // It takes about this many fast replies to make the model forget a slow one.
  static constexpr LeaseClock::rep replies_to_forget = 256;

  // The route to a server can become longer, so the shortest latency is measured anew after this time, as in BBR.
  static constexpr Millis distance_lifetime{10'000};
  // That has to wait until few requests have been in flight for this long. During an overload, the model would
  // otherwise take the queue of its own requests for distance, and send even more.
  static constexpr Millis time_to_drain{1'000};

  void update_distance(LeaseClock::duration latency, Deadline now) noexcept {
    const bool is_first = round_trip_.known() == LeaseClock::duration::zero();
    const bool has_expired = now - distance_at_ >= distance_lifetime && now - loaded_at_ >= time_to_drain;
    // The work was computed from the old distance. And the new one may include load, so it is trusted step by step.
    if (has_expired) forget_load();
    if (is_first || has_expired || latency <= distance_) {
      distance_ = latency;
      distance_at_ = now;
    }
  }

  LeaseClock::duration cautious_latency(std::size_t in_flight) const noexcept {
    return latency_per_request_ * static_cast<LeaseClock::rep>(in_flight);
  }

  LeaseClock::duration optimistic_latency(std::size_t in_flight) const noexcept {
    const LeaseClock::duration work = std::max(work_per_request_, remembered_work_);
    return std::min(distance_ + work * static_cast<LeaseClock::rep>(in_flight), cautious_latency(in_flight));
  }

  // Returns whether to use optimistic_latency(). If the number of requests in flight has reached max_growth times the
  // largest `depth` that on_reply() has recorded, the cautious prediction is used instead. A request that the cautious
  // prediction holds back has to wait until more replies have come. A request that is too close to its deadline for
  // such a wait gets the optimistic prediction anyway.
  bool trusts_optimistic(std::size_t in_flight, LeaseClock::duration left) const noexcept {
    return in_flight < max_growth * max_depth_ || left < 2 * distance_;
  }

  // Raises the estimate of the server's work per request at once, but lowers it only slowly. An overloaded server
  // answers quickly whenever its queue has drained. If one such reply could undo what the slow ones have shown, the
  // connection would flood the server again and again.
  void remember_work() noexcept {
    const LeaseClock::duration faded = remembered_work_ - remembered_work_ / replies_to_forget;
    remembered_work_ = std::max(work_per_request_, faded);
  }

  // The shortest recent latency. The model assumes that all of it is spent on the network.
  LeaseClock::duration distance_{};
  Deadline distance_at_{};  // when distance_ was measured
  Deadline loaded_at_{};    // when the latest reply came whose `depth` was at least min_window
  // The latency with few requests in flight. Unlike distance_, it grows when other clients load the server.
  RoundTrip round_trip_;
  LeaseClock::duration latency_per_request_{}, work_per_request_{};  // computed from the latest reply
  // The server's work per request, as measured with more than min_window requests in flight. It falls only slowly.
  LeaseClock::duration remembered_work_{};
  std::size_t max_depth_{min_window};
};

// Returns the waiting request that should be sent next, or null if none should. The oldest request is chosen if it can
// still be answered in time. Otherwise the newest is chosen, because under overload the oldest is always about to time
// out. This policy is known as adaptive LIFO.
//
// The function `admits(request, may_probe)` says whether a request can be answered in time. If `may_probe` is true, it
// should accept any request while the connection is idle, since only a reply can correct an outdated prediction.
template <class T, class Tag, class Admits>
T* next_admitted(const IntrusiveList<T, Tag>& waiting, const Admits& admits) {
  if (waiting.empty()) return nullptr;
  if (admits(*waiting.front(), /*may_probe=*/false)) return waiting.front();
  return admits(*waiting.back(), /*may_probe=*/true) ? waiting.back() : nullptr;
}

}  // namespace redlease::inline v0::detail
