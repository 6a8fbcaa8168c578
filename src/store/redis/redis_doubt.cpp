#include "redis_doubt.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include "../../base/nap.hpp"
#include "../../wire/server_errors.hpp"
#include "../answers.hpp"
#include "release_command.hpp"

namespace redlease::inline v0::detail {

RedisDoubt::RedisDoubt(RedisNode& node, std::unique_ptr<Connection> connection, const AcquireRequest& request,
                       Deadline refused_after, std::string queue_entry, bool several)
    : node_(node),
      pool_(node.pool()),
      connection_(std::move(connection)),
      key_(request.key),
      token_(request.token),
      refused_after_(refused_after),
      op_timeout_(request.op_timeout),
      queue_entry_(std::move(queue_entry)),
      several_(several) {}

RedisDoubt::~RedisDoubt() {
  if (ended_) return;
  try {
    if (can_retry() && connection_->send(withdrawal(), {deadline_in(op_timeout_), {}})) {
      pool_.park(std::move(connection_));
    }
  } catch (...) {
    // Out of memory: the lease ends with its ttl.
  }
}

// Reads first, to find out whether the server closed the connection: a write would then be lost without an error.
bool RedisDoubt::can_retry() noexcept { return connection_ && (connection_->drain_owed(), !connection_->dead()); }

Released RedisDoubt::withdraw(const Limits& limits) {
  if (can_retry()) {
    Released released = withdraw_behind(limits);
    if (connection_ == nullptr || !connection_->dead()) return released;
  }
  return withdraw_elsewhere(limits);
}

bool RedisDoubt::is_final(const Released& released, Deadline sent) noexcept {
  const bool gone = released.outcome == ReleaseOutcome::not_held && sent >= refused_after_;
  const bool final = gone || released.outcome == ReleaseOutcome::released;
  ended_ = ended_ || final;
  return final;
}

void RedisDoubt::abandon() noexcept {
  ended_ = true;
  // The connection stays open until the server has answered, since some servers drop the commands of a closed
  // connection.
  pool_.park(std::move(connection_));
}

const std::string& RedisDoubt::withdrawal() {
  std::string& frame = connection_->frame();
  append_eval(frame, ReleaseCommand(node_.retention(), key_, token_, Leaving::withdraw, queue_entry_));
  return frame;
}

Acquisition RedisDoubt::retry(const AcquireRequest& request, const Limits& limits) {
  // If this was a waiter, the request also leaves the queue.
  const WaiterWords leaving{.how = "l", .queue_entry = queue_entry_, .arrival = "0", .lifetime = "0", .inbox = "-"};
  AcquireAnswer answer = node_.ask(*connection_, request, limits, queue_entry_.empty() ? nullptr : &leaving);
  ended_ = true;
  if (std::holds_alternative<Granted>(answer.outcome) || std::holds_alternative<Busy>(answer.outcome)) {
    return acknowledged(node_, request, std::move(answer.outcome), limits, refused_after_, queue_entry_, several_);
  }
  // Whatever happened to this request, the first one may have been executed.
  Error error = named("acquire", key_,
                      {Errc::unknown_outcome, fmt::format("the first request may have been executed; asking again: {}",
                                                          error_in(std::move(answer.outcome)).detail)});
  return Doubtful{
      std::make_unique<RedisDoubt>(node_, std::move(connection_), request,
                                   std::max(refused_after_, answer.refused_after), std::move(queue_entry_), true),
      std::move(error)};
}

Released RedisDoubt::withdraw_behind(const Limits& limits) {
  const std::string& frame = withdrawal();
  const Delivery delivery = connection_->call(frame, limits);
  ScriptAnswer answer = delivery == Delivery::answered
                            ? answer_of(*connection_, {})
                            : ScriptAnswer{.delivery = delivery, .error = connection_->error()};
  Released released = ReleaseCommand::decode(std::move(answer), Leaving::withdraw);
  if (released.error.code) released.error = named("withdraw", key_, std::move(released.error));
  ended_ = nothing_left(released.outcome);
  if (delivery == Delivery::in_doubt && !connection_->dead()) {
    ended_ = true;  // the withdrawal was sent
    pool_.park(std::move(connection_));
  }
  return released;
}

Released RedisDoubt::withdraw_elsewhere(const Limits& limits) {
  for (;;) {
    const Deadline sent = LeaseClock::now();
    Released released =
        node_.run(ReleaseCommand(node_.retention(), key_, token_, Leaving::withdraw, queue_entry_), limits);
    if (is_final(released, sent) || released.outcome != ReleaseOutcome::not_held) return released;
    if (refused_after_ > limits.deadline || refused_after_ == Deadline::max()) {
      return {ReleaseOutcome::unknown,
              {},
              named("withdraw", key_,
                    {Errc::unknown_outcome,
                     fmt::format("nothing of it was found at {}, but its connection broke and the server may still "
                                 "carry it out for a moment. Withdraw it with a later deadline",
                                 node_.server())})};
    }
    nap({refused_after_, limits.stop});
  }
}

Acquisition given_back(std::unique_ptr<Doubt> doubt, Error too_few, const Limits& limits) {
  const Released released = doubt->withdraw(limits);
  if (nothing_left(released.outcome)) {
    too_few.detail += "; the lease was given back";
    // After a broken connection the request is sent again at a cluster, but this token must not be used again.
    if (is_passing(too_few.code) && !limits.stop.stop_requested()) too_few.code = Errc::too_few_acks;
    return too_few;
  }
  too_few.code = Errc::unknown_outcome;
  too_few.detail += fmt::format("; and giving the lease back failed: {}", released.error.detail);
  return Doubtful{std::move(doubt), std::move(too_few)};
}

Acquisition acknowledged(RedisNode& node, const AcquireRequest& request, Acquisition outcome, const Limits& limits,
                         Deadline refused_after, const std::string& queue_entry, bool several) {
  if (!std::holds_alternative<Granted>(outcome)) return outcome;
  const Deadline counted_from = std::get<Granted>(outcome).counted_from;
  auto error = node.await_acks({request.key, request.token, request.ttl, counted_from}, limits);
  if (!error) return outcome;
  error = named("acquire", request.key, *std::move(error));
  return given_back(std::make_unique<RedisDoubt>(node, nullptr, request, refused_after, queue_entry, several),
                    *std::move(error), limits);
}

}  // namespace redlease::inline v0::detail
