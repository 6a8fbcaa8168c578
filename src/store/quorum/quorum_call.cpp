#include "quorum_call.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <stop_token>
#include <utility>

#include <fmt/format.h>

namespace redlease::inline v0::detail {

namespace {

// A connection that was open so short a time ago is used without another look. What happens to it in so short a time
// may as well happen while the request is on its way.
constexpr std::chrono::microseconds just_now{100};

std::uint64_t next_round() noexcept {
  static std::atomic<std::uint64_t> last{0};
  return ++last;
}

// The ticket of requests whose answers nobody waits for.
constexpr std::uint64_t nobody = ~std::uint64_t{0};

class Deaf final : public Pipeline::Listener {
 public:
  void answered(const Pipeline::Request&, Connection&) override {}
  void again(const Pipeline::Request&) override {}
  void late(const Pipeline::Request&, const std::shared_ptr<const Error>&) override {}
  void lost(const Pipeline::Request&, const std::shared_ptr<const Error>&) override {}
};

LeaseClock::duration left_of(const Limits& limits, Deadline now) noexcept {
  return limits.deadline - std::min(now, limits.deadline);
}

bool over(const Limits& limits, Deadline now) noexcept {
  return now >= limits.deadline || limits.stop.stop_requested();
}

// Whether a server that was well has closed its connection, as servers do with idle ones.
bool needs_reconnect(Lanes& lanes) noexcept {
  for (std::size_t i = 0; i < lanes.size(); ++i) {
    if (lanes[i].connection() == nullptr && !lanes[i].connecting() && !lanes[i].trouble()) return true;
  }
  return false;
}

void tell_attempts(Lanes& lanes, Observer* observer) {
  while (const auto ended = lanes.attempt()) {
    const auto& [node, attempt] = *ended;
    if (observer == nullptr) continue;
    observer->connected(
        {.server = lanes[node].server(), .elapsed = attempt.took, .error = attempt.error ? &*attempt.error : nullptr});
  }
}

}  // namespace

void introduce(Lanes& lanes, const Limits& limits, Observer* observer) {
  Deaf deaf;
  const Deadline until = std::min(limits.deadline, deadline_in(longest_introduction));
  for (Deadline now = LeaseClock::now(); now < until && !limits.stop.stop_requested(); now = LeaseClock::now()) {
    bool all = true;
    for (std::size_t i = 0; i < lanes.size(); ++i) {
      Pipeline& pipeline = lanes[i];
      all = (pipeline.ready(lanes.timeout(), deaf) || (pipeline.trouble() && !pipeline.connecting())) && all;
    }
    if (all) return;
    lanes.poll(until, deaf);
    tell_attempts(lanes, observer);
  }
}

QuorumRun::QuorumRun(Lanes& lanes, QuorumCall& call, const Clock& clock, Observer* observer)
    : lanes_(lanes), call_(call), clock_(clock), observer_(observer), round_(next_round()) {}

void QuorumRun::run(const Limits& limits) {
  const std::stop_callback woken(limits.stop, [this] { lanes_.wake(); });
  // Answers to earlier calls may have arrived, and a server may have closed a connection meanwhile.
  if (LeaseClock::now() > deadline_after(lanes_.polled_at(), just_now)) lanes_.poll(Deadline::min(), *this);
  // Otherwise the call misses the server that reconnects last, and a release leaves the lease there.
  if (needs_reconnect(lanes_))
    introduce(lanes_, {deadline_in(left_of(limits, LeaseClock::now()) / 4), limits.stop}, observer_);
  for (;;) {
    const auto left = left_of(limits, LeaseClock::now());
    tell_attempts(lanes_, observer_);
    for (std::size_t i = 0; i < lanes_.size(); ++i) send(i, left);
    const Deadline at = clock_.now();
    for (std::size_t i = 0; i < lanes_.size(); ++i) lanes_[i].flush(at, {Deadline::min(), {}}, *this);
    const Deadline now = LeaseClock::now();
    if (over(limits, now) || call_.decided(now)) break;
    lanes_.poll(std::min(limits.deadline, call_.until()), *this);
  }
  // If the others decided it in time, it does not matter why a server was not asked.
  const bool in_time = call_.decided(LeaseClock::now());
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    if (stages_[i] != Stage::unsent) continue;
    const std::string_view server = lanes_[i].server();
    const Error late =
        limits.stop.stop_requested()
            ? Error{Errc::cancelled, fmt::format("a stop was requested before {} was asked", server)}
            : Error{Errc::timed_out, in_time ? "" : fmt::format("{} could not be asked in time", server)};
    fail(i, lanes_[i].trouble() ? *lanes_[i].trouble() : late);
  }
}

bool QuorumRun::majority_ready() const noexcept {
  std::size_t ready = 0;
  for (std::size_t i = 0; i < lanes_.size(); ++i) ready += lanes_[i].connection() != nullptr ? 1 : 0;
  return ready >= majority_of(lanes_.size());
}

void QuorumRun::send(std::size_t node, LeaseClock::duration left) {
  Pipeline& pipeline = lanes_[node];
  if (stages_[node] == Stage::done) {
    if (!pipeline.ready(lanes_.timeout(), *this)) return;
    if (const ScriptCall* const more = call_.more(node, *pipeline.connection())) add(node, *more, left);
    return;
  }
  if (stages_[node] != Stage::unsent) return;
  const bool ready = pipeline.ready(lanes_.timeout(), *this);
  // Who the server is shows only when it is connected.
  const bool unknown = !ready && pipeline.connecting() && !pipeline.trouble();
  if (auto why = unknown ? std::nullopt : call_.barred(node)) return fail(node, *std::move(why));
  if (ready) return add(node, call_.call(node, *pipeline.connection()), left);
  if (!pipeline.trouble()) return;
  // A timeout may have been that of an earlier, shorter call.
  const bool may_connect = pipeline.connecting() || pipeline.trouble()->code == Errc::timed_out;
  if (!may_connect || majority_ready()) fail(node, *pipeline.trouble());
}

void QuorumRun::add(std::size_t node, const ScriptCall& call, LeaseClock::duration left) {
  lanes_[node].add(call, {.ticket = round_, .op_timeout = left, .number = static_cast<std::uint32_t>(node), .kind = 0});
  stages_[node] = Stage::sent;
}

void QuorumRun::fail(std::size_t node, Error error) {
  stages_[node] = Stage::done;
  call_.saw(node, {.delivery = Delivery::not_executed, .error = std::move(error), .server = lanes_[node].server()},
            nullptr);
}

void QuorumRun::answered(const Pipeline::Request& request, Connection& connection) {
  lanes_.heard(request);
  if (request.ticket != round_) return;
  // Only a server's first request is sent again after a new login: its vote must not be counted twice.
  if (!std::exchange(replied_[request.number], true) && connection.logged_out()) return again(request);
  stages_[request.number] = Stage::done;
  call_.saw(request.number, answer_of(connection, request.at), &connection);
}

void QuorumRun::again(const Pipeline::Request& request) {
  if (request.ticket == round_) stages_[request.number] = Stage::unsent;
}

void QuorumRun::lost(const Pipeline::Request& request, const std::shared_ptr<const Error>& error) {
  if (request.ticket != round_) return;
  stages_[request.number] = Stage::done;
  call_.saw(request.number,
            {.delivery = Delivery::in_doubt, .error = *error, .server = lanes_[request.number].server()}, nullptr);
}

bool send_behind(Lanes& lanes, std::size_t node, const ScriptCall& call, Pipeline::Listener* listener) {
  Pipeline& pipeline = lanes[node];
  Deaf deaf;
  Pipeline::Listener& others = listener != nullptr ? *listener : deaf;
  if (pipeline.connection() == nullptr || !pipeline.ready(lanes.timeout(), others)) return false;
  pipeline.add(
      call, {.ticket = nobody, .op_timeout = lanes.timeout(), .number = static_cast<std::uint32_t>(node), .kind = 0});
  pipeline.flush({}, {Deadline::min(), {}}, others);
  return pipeline.connection() != nullptr;
}

}  // namespace redlease::inline v0::detail
