#include "redis_batch_executor.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <span>
#include <utility>

#include <fmt/format.h>
#include "../../base/out_of_memory.hpp"
#include "release_command.hpp"
#include "renew_command.hpp"

namespace redlease::inline v0::detail {

namespace {

// Marks the command that follows the renewals of a batch: see append_wait. Other requests have the number of a verb.
constexpr std::uint8_t replicas_mark = 0xff;
// Its ticket names the connection.
std::uint64_t ticket_of(const Connection* connection) noexcept { return reinterpret_cast<std::uintptr_t>(connection); }

// A question is about many renewals. One lease near its deadline must not leave too little time to all of them.
constexpr Millis shortest_question{4 * wait_overrun};

}  // namespace

RedisBatchExecutor::RedisBatchExecutor(Dialer& dialer, const Clock& clock, const Acks& acks, Millis retention)
    : clock_(clock),
      acks_(acks),
      retention_(retention),
      pipeline_(
          dialer.server(), [&dialer](const Limits& limits) { return dialer.open(limits); }, waker_) {}

void RedisBatchExecutor::add(const Task& task, MetaRefresh refresh) {
  make_room(answers_, pipeline_.in_flight() + unconfirmed_.size() + 1);
  if (acks_ && task.verb != Verb::release) {
    make_room(unconfirmed_, answers_.capacity());
    to_confirm_ = std::min(to_confirm_, task.op_timeout);
  }
  const Pipeline::Request request{.ticket = task.ticket,
                                  .op_timeout = task.op_timeout,
                                  .number = task.number,
                                  .kind = static_cast<std::uint8_t>(task.verb)};
  switch (task.verb) {
    case Verb::renew: return pipeline_.add(RenewCommand(retention_, task.key, task.token, task.ttl, refresh), request);
    case Verb::adopt: return pipeline_.add(AdoptCommand(retention_, task.key, task.token, task.ttl), request);
    case Verb::release:
      pipeline_.add(
          ReleaseCommand(retention_, task.key, task.token, Leaving::withdraw, task.queue_entry, task.min_hold),
          request);
  }
}

// While the server waits for replicas or a disk, it executes nothing else from this connection. So there is one
// question at a time, and the next one is about all renewals that were sent meanwhile. Each of them writes something,
// so there is no need for append_touch.
void RedisBatchExecutor::ask_about_renewals() {
  if (to_confirm_ == LeaseClock::duration::max() || pipeline_.connection() == nullptr) return;
  if (asked_ == pipeline_.connection()) return;
  const auto time =
      std::max<LeaseClock::duration>(std::exchange(to_confirm_, LeaseClock::duration::max()), shortest_question);
  try {
    frame_.clear();
    append_wait(frame_, acks_, time_for_replicas(time));
    pipeline_.add(frame_, {.ticket = ticket_of(pipeline_.connection()),
                           .op_timeout = time,
                           .number = 0,
                           .kind = replicas_mark,
                           .blocks = true});
    if (asked_ != nullptr) asked_before_ = asked_;
    asked_ = pipeline_.connection();
  } catch (const std::bad_alloc&) {
    // No WAIT is sent, so wait() reports these renewals as unknown.
  }
}

void RedisBatchExecutor::flush(const Limits& limits) {
  ask_about_renewals();
  pipeline_.flush(clock_.now(), limits, *this);
}

// Reports these renewals. With an `error` they are unknown.
template <class Which>
void RedisBatchExecutor::confirm(Which which, const std::shared_ptr<const Error>& error) noexcept {
  std::erase_if(unconfirmed_, [&](Unconfirmed& each) {
    if (!which(each)) return false;
    if (error) {
      each.answer.said = Said::unknown;
      each.answer.error = error;
    }
    answers_.push_back(std::move(each.answer));  // add() has made room
    return true;
  });
}

// The question about the renewals on its connection has no answer.
void RedisBatchExecutor::unanswered(const Pipeline::Request& question, const std::shared_ptr<const Error>& error) {
  confirm([&](const Unconfirmed& each) { return ticket_of(each.on) == question.ticket; }, error);
}

void RedisBatchExecutor::take_attempt(News& news) {
  auto attempt = pipeline_.attempt();
  if (!attempt) return;
  news.connect_time = attempt->took;
  if (attempt->error) news.no_connection = *std::move(attempt->error);
}

void RedisBatchExecutor::wait(Deadline until, News& news) {
  make_room(answers_, pipeline_.in_flight() + unconfirmed_.size());
  take_attempt(news);
  if (answers_.empty() && !news.no_connection) {
    const auto [line, slow] = pipeline_.descriptors();
    std::array polled{pollfd{waker_.descriptor(), POLLIN, 0}, line, slow};
    poll_until(polled, std::min(until, pipeline_.until()));
    if (polled[0].revents != 0) waker_.clear();
    pipeline_.read(std::span(polled).subspan(1), LeaseClock::now(), *this);
    take_attempt(news);
  }
  if (asked_ == nullptr && !unconfirmed_.empty()) flush({deadline_in(Millis(100)), {}});
  if (!unconfirmed_.empty()) give_up_unasked();
  hand_out(answers_, news);
}

// Renewals about which there is no question: the connection was replaced, or memory is short.
void RedisBatchExecutor::give_up_unasked() {
  const auto unasked = [this](const Unconfirmed& each) { return each.on != asked_ && each.on != asked_before_; };
  const auto first = std::ranges::find_if(unconfirmed_, unasked);
  if (first == unconfirmed_.end()) return;
  const auto error = shared_error([&]() -> Error {
    if (first->on == pipeline_.connection()) return OutOfMemory();
    return {Errc::too_few_acks,
            fmt::format("{} could not be asked which replicas have the renewal, because the connection broke",
                        pipeline_.server())};
  });
  confirm(unasked, error);
}

void RedisBatchExecutor::ended(const Pipeline::Request& question) noexcept {
  for (const Connection** each : {&asked_, &asked_before_}) {
    if (ticket_of(*each) == question.ticket) *each = nullptr;
  }
}

void RedisBatchExecutor::answered(const Pipeline::Request& request, Connection& connection) {
  if (request.kind == replicas_mark) {
    ended(request);
    const auto error = too_few_acks(connection.reply(), acks_, connection.server());
    const Deadline now = LeaseClock::now();
    const bool again = error && error->code == Errc::too_few_acks && &connection == pipeline_.connection();
    const auto is_over = [&](const Unconfirmed& each) {
      if (each.on != &connection) return false;
      // Only a longer WAIT can reach more replicas. If there is no time for one, the Keeper renews again.
      if (!again || each.limit - now <= request.op_timeout) return true;
      to_confirm_ = std::min(to_confirm_, each.limit - now);
      return false;
    };
    return confirm(is_over, error ? shared_error([&] { return *error; }) : nullptr);
  }
  ScriptAnswer came = answer_of(connection, request.at);
  const Verb verb{request.kind};
  Answer answer = verb == Verb::renew   ? answer_from(RenewCommand::decode(std::move(came)))
                  : verb == Verb::adopt ? answer_from(AdoptCommand::decode(std::move(came)))
                                        : answer_from(ReleaseCommand::decode(std::move(came), Leaving::withdraw));
  answer.ticket = request.ticket;
  answer.number = request.number;
  if (acks_ && verb != Verb::release && answer.said == Said::done) {
    unconfirmed_.push_back({&connection, request.limit, std::move(answer)});
  } else {
    answers_.push_back(std::move(answer));
  }
}

void RedisBatchExecutor::again(const Pipeline::Request& request) {
  answers_.push_back({.ticket = request.ticket, .number = request.number, .said = Said::again});
}

void RedisBatchExecutor::late(const Pipeline::Request& request, const std::shared_ptr<const Error>& error) {
  if (request.kind == replicas_mark) return unanswered(request, error);
  answers_.push_back({.ticket = request.ticket, .number = request.number, .said = Said::late, .error = error});
}

void RedisBatchExecutor::lost(const Pipeline::Request& request, const std::shared_ptr<const Error>& error) {
  if (request.kind == replicas_mark) {
    ended(request);
    return unanswered(request, error);
  }
  answers_.push_back({.ticket = request.ticket, .number = request.number, .said = Said::unknown, .error = error});
}

}  // namespace redlease::inline v0::detail
