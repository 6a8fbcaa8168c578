#include "cluster_batch_executor.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "../../base/out_of_memory.hpp"
#include "../redis/redis_node.hpp"
#include "route.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr Millis shortest_hold{5}, longest_hold{100};
constexpr int followed_at_once = 3;  // redirections of one task; after that there is a pause before each

}  // namespace

void ClusterBatchExecutor::add(const Task& task) {
  make_room(answers_, 2 * (pending_.size() + 1));  // a task may be late and then answered
  // So that no later step needs memory to keep a task.
  make_room(waiting_, pending_.size() + 1);
  make_room(turn_, pending_.size() + 1);
  const std::uint32_t place = pending_.take();
  Pending& pending = pending_[place];
  try {
    pending.key = task.key;
    pending.token = task.token;
    pending.queue_entry = task.queue_entry;
  } catch (...) {
    pending_.free(place);
    throw;
  }
  const Deadline now = LeaseClock::now();
  pending.task = task;
  pending.limit = deadline_after(now, task.op_timeout);
  pending.pause = shortest_hold;
  pending.asked = nullptr;
  pending.refresh = task.verb == Verb::renew ? meta_refresh(task.ttl) : MetaRefresh::no;
  pending.redirections = 0;
  pending.told_late = false;
  send(place, now);
}

ClusterBatchExecutor::Line& ClusterBatchExecutor::line_to(ClusterNode& node, Asking asking) {
  for (Line& line : lines_) {
    if (line.node == &node && line.asking == asking) return line;
  }
  RedisNode& server = node.server(asking);
  return lines_.emplace_back(
      Line{&node, asking,
           std::make_unique<RedisBatchExecutor>(server.dialer(), server.clock(), server.acks(), server.retention())});
}

void ClusterBatchExecutor::send(std::uint32_t place, Deadline now) {
  Pending& pending = pending_[place];
  std::shared_ptr<const Error> why;
  try {
    const Asking asking = pending.asked != nullptr ? Asking::yes : Asking::no;
    ClusterNode* const node = pending.asked != nullptr ? pending.asked : nodes_.known_owner(slot_of(pending.key));
    if (node != nullptr) {
      Line& line = line_to(*node, asking);
      if (line.executor->ready(pending.task.op_timeout)) {
        Task task = pending.task;
        task.key = pending.key;
        task.token = pending.token;
        task.queue_entry = pending.queue_entry;
        task.op_timeout = pending.limit - now;
        task.ticket = std::uint64_t{pending.generation} << 32 | place;
        line.executor->add(task, pending.refresh);
        return;
      }
      why = line.trouble;
    }
  } catch (const std::exception&) {
    why = shared_error([]() -> Error { return OutOfMemory(); });
  }
  hold(place, now, std::move(why));
}

void ClusterBatchExecutor::hold(std::uint32_t place, Deadline now, std::shared_ptr<const Error> why) {
  Pending& pending = pending_[place];
  if (why) pending.error = std::move(why);
  pending.send_at = deadline_after(now, pending.pause);
  pending.pause = std::min(pending.pause * 2, longest_hold);
  waiting_.push_back(place);
}

// Sends the tasks whose pause is over, or all tasks. Gives up those whose op_timeout is over.
void ClusterBatchExecutor::send_waiting(bool all) {
  if (waiting_.empty()) return;
  const Deadline now = LeaseClock::now();
  turn_.swap(waiting_);
  waiting_.clear();
  for (const std::uint32_t place : turn_) {
    Pending& pending = pending_[place];
    if (now >= pending.limit) {
      if (!pending.error) {
        pending.error = shared_error([&] {
          return Error{Errc::timed_out,
                       "there was no connection to the lease's node within the limit; nothing was sent"};
        });
      }
      answers_.push_back({.ticket = pending.task.ticket,
                          .number = pending.task.number,
                          .said = Said::unavailable,
                          .error = std::move(pending.error)});
      pending_.free(place);
    } else if (all || now >= pending.send_at) {
      send(place, now);
    } else {
      waiting_.push_back(place);
    }
  }
  turn_.clear();
  // A batch fits into the socket's buffer, so this does not wait for the server.
  flush({deadline_in(shortest_hold), {}});
}

void ClusterBatchExecutor::flush(const Limits& limits) {
  for (Line& line : lines_) line.executor->flush(limits);
}

void ClusterBatchExecutor::wait(Deadline until, News& news) {
  send_waiting(false);
  if (answers_.empty()) {
    polled_.assign(1, {woken_.descriptor(), POLLIN, 0});
    for (Line& line : lines_) {
      for (const pollfd& each : line.executor->descriptors()) polled_.push_back(each);
      until = std::min(until, line.executor->until());
    }
    for (const std::uint32_t place : waiting_) {
      until = std::min({until, pending_[place].send_at, pending_[place].limit});
    }
    poll_until(polled_, std::exchange(unread_, false) ? Deadline::min() : until);
    if (polled_[0].revents != 0) woken_.clear();
  }
  bool changed = false;
  std::size_t next = 0;
  while (next < lines_.size()) {  // a redirection may add lines
    changed = read(lines_[next++], news) || changed;
    if (news.connect_time) {  // the others are read next time
      unread_ = true;
      break;
    }
  }
  send_waiting(changed);
  std::erase_if(lines_, [](const Line& line) { return line.executor->idle() && line.node->retired(); });
  hand_out(answers_, news);
}

// Returns true if there may be room for further tasks now.
bool ClusterBatchExecutor::read(Line& line, News& news) {
  of_line_.no_connection.reset();
  of_line_.connect_time.reset();
  line.executor->wait(Deadline::min(), of_line_);
  for (Answer& answer : of_line_.answers) settle(answer, line);
  // What was redirected leaves before the next line is read.
  if (!of_line_.answers.empty()) flush({deadline_in(shortest_hold), {}});
  if (of_line_.connect_time) {
    news.connect_time = of_line_.connect_time;
    news.server = line.node->endpoint().display;
    line.trouble.reset();
    if (of_line_.no_connection) {
      line.trouble = shared_error([&] { return *of_line_.no_connection; });
      news.one_down = std::move(of_line_.no_connection);
      nodes_.saw_failure(*line.node);
    }
  }
  return of_line_.connect_time || !of_line_.answers.empty();
}

void ClusterBatchExecutor::settle(Answer& answer, Line& line) {
  const auto place = static_cast<std::uint32_t>(answer.ticket);
  Pending& pending = pending_[place];
  if (pending.generation != answer.ticket >> 32) return;
  const bool in_time = !pending.told_late && LeaseClock::now() < pending.limit;
  if (answer.said == Said::again && in_time) return send(place, LeaseClock::now());
  if (answer.said == Said::unavailable && answer.error && RedirectionCode::of(answer.error->code)) {
    if (in_time) return redirect(place, *answer.error);
    answer.error = shared_error([&] { return Route::told(*answer.error, slot_of(pending.key)); });
  }
  if (answer.said == Said::late || answer.said == Said::unknown) nodes_.saw_failure(*line.node);
  answer.ticket = pending.task.ticket;
  answer.number = pending.task.number;
  answers_.push_back(answer);
  if (answer.said == Said::late) {
    pending.told_late = true;
  } else {
    pending_.free(place);
  }
}

// Sends the task to another node, or later. See Route.
void ClusterBatchExecutor::redirect(std::uint32_t place, const Error& why) {
  using Kind = Redirection::Kind;
  Pending& pending = pending_[place];
  const Deadline now = LeaseClock::now();
  const RedirectionCode redirection = *RedirectionCode::of(why.code);
  if (pending.refresh == MetaRefresh::yes && redirection.slot_is_moving()) {
    pending.refresh = MetaRefresh::no;  // see ClusterStore::renew
    return send(place, now);
  }
  const bool follow = redirection.kind == Kind::ask && pending.task.verb != Verb::release;
  pending.asked = follow ? &nodes_.node(redirection.node) : nullptr;
  if ((follow || redirection.kind == Kind::moved) && ++pending.redirections <= followed_at_once) {
    send(place, now);
  } else {
    hold(place, now, shared_error([&] { return Route::told(why, slot_of(pending.key)); }));
  }
}

}  // namespace redlease::inline v0::detail
