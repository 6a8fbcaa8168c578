#include "shared_questions.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "../../base/fifo.hpp"
#include "../../base/nap.hpp"
#include "acquire_command.hpp"

namespace redlease::inline v0::detail {

namespace {

// The requests of one write fit into the socket's buffer.
constexpr std::size_t most_bytes = std::size_t{48} * 1024;

// Calls `act` without the mutex, which the caller holds.
template <class Act>
auto unlocked(Mutex& mutex, Act&& act) REDLEASE_REQUIRES(mutex) REDLEASE_TSA(no_thread_safety_analysis) {
  struct Lock {
    Mutex& mutex;
    ~Lock() { mutex.lock(); }
  };
  mutex.unlock();
  const Lock again{mutex};
  return act();
}

bool is_over(const Limits& limits) noexcept {
  return limits.stop.stop_requested() || LeaseClock::now() >= limits.deadline;
}

}  // namespace

// One request and the thread that waits for its answer.
struct SharedQuestions::Question {
  const AcquireRequest& request;
  const Limits& limits;
  const WaiterWords* waiter;
  std::condition_variable_any woken{};
  std::shared_ptr<Trip> trip{};  // that it was sent with; null: it waits for a connection
  Deadline refused_after{};
  std::optional<AcquireAnswer> answer{};
};

// Requests that were sent together, and their connection until all are answered.
struct SharedQuestions::Trip {
  std::optional<Pool::Lent> connection;
  Fifo<Question*> asked;  // not answered yet, in the order sent; null: nobody waits for the answer any more
  Deadline sent{};        // by the store's clock, before the first byte left
  bool in_use{false};     // a thread writes or reads, without the mutex
};

RedisNode::Asked SharedQuestions::ask(const AcquireRequest& request, const Limits& limits, const WaiterWords* waiter) {
  for (int tries = 1;; ++tries) {
    RedisNode::Asked asked = node_.ask(request, limits, Pool::Turn::now, waiter);
    const auto* const error = std::get_if<Error>(&asked.answer.outcome);
    if (error == nullptr || error->code != Errc::too_many_connections) return asked;
    Question question{request, limits, waiter};
    AcquireAnswer answer = share(question);
    if (!answer.again || tries == 3 || is_over(limits)) return {std::move(answer)};
  }
}

AcquireAnswer SharedQuestions::share(Question& mine) {
  const MutexLock lock(mutex_);
  waiting_.push_back(&mine);
  // Each waiting thread may take a connection, or read replies, on behalf of all.
  const auto has_work = [&]() REDLEASE_REQUIRES(mutex_) { return mine.trip ? !mine.trip->in_use : !taking_; };
  try {
    while (!mine.answer) {
      if (!has_work()) {
        mine.woken.wait_for(mutex_, mine.limits.stop, slice(mine.limits.deadline),
                            [&]() REDLEASE_REQUIRES(mutex_) { return mine.answer || has_work(); });
      } else if (mine.trip) {
        read(*mine.trip, mine.limits);
      } else {
        depart(mine);
      }
      if (!mine.answer && is_over(mine.limits)) give_up(mine);
    }
  } catch (...) {  // out of memory
    forget(mine);
    throw;
  }
  return *std::move(mine.answer);
}

// Takes a connection, and sends the waiting requests on it together.
void SharedQuestions::depart(Question& leader) {
  taking_ = true;
  std::optional<Result<Pool::Lent>> lent;
  try {
    lent.emplace(unlocked(mutex_, [&] { return pool_.take(leader.limits, Pool::Turn::last); }));
  } catch (...) {
    taking_ = false;
    throw;
  }
  taking_ = false;
  if (!lent->has_value()) return refuse(leader, lent->error());
  const auto trip = std::make_shared<Trip>();
  trip->connection.emplace(std::move(lent->value()));
  Connection& connection = **trip->connection;
  std::string& frame = connection.frame();
  const Deadline now = LeaseClock::now();
  std::size_t count = 0;
  for (; count < waiting_.size() && frame.size() < most_bytes; ++count) {
    Question& each = *waiting_[count];
    const NotAfter not_after(connection, each.limits.deadline, now);
    const AcquireCommand call(node_.retention(), not_after, each.request, each.waiter);
    each.refused_after = not_after.refused_after;
    // The first request contains the script's text, so that the server knows the script for the others.
    count == 0 ? append_eval(frame, call) : append_evalsha(frame, call);
    trip->asked.push_back(&each);
  }
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(count));
  for (Question* each : trip->asked.all()) each->trip = trip;
  trip->sent = node_.clock().now();
  trip->in_use = true;
  unlocked(mutex_, [&] {
    try {
      // A stop that is meant for the leader must not break the connection for the others.
      (void)connection.send(frame, {leader.limits.deadline, {}}, count);
    } catch (const std::bad_alloc&) {
      // Out of memory: the connection counts as dead.
    }
  });
  trip->in_use = false;
  pass_on(*trip);
  call_next();
}

// There was no connection. If that is due to the leader's own limits, only the leader's request fails.
void SharedQuestions::refuse(Question& leader, const Error& error) {
  const bool own =
      error.code == Errc::cancelled || error.code == Errc::timed_out || error.code == Errc::too_many_connections;
  for (Question* each : std::vector(waiting_)) {
    if (own && each != &leader) continue;
    each->answer.emplace(AcquireAnswer{error, {}});
    std::erase(waiting_, each);
    each->woken.notify_one();
  }
  call_next();
}

// Waits for the next reply, then handles all that have come.
void SharedQuestions::read(Trip& trip, const Limits& limits) noexcept {
  Connection& connection = **trip.connection;
  trip.in_use = true;
  const Reply* reply = unlocked(mutex_, [&]() noexcept { return connection.next_owed(limits); });
  trip.in_use = false;
  for (; reply != nullptr; reply = connection.next_owed()) conclude(trip, reply);
  pass_on(trip);
}

// Gives this reply to the trip's next request. Null: no reply will come.
void SharedQuestions::conclude(Trip& trip, const Reply* reply) noexcept {
  Question* const asked = trip.asked.front();
  trip.asked.pop_front();
  if (asked == nullptr) return;
  Connection& connection = **trip.connection;
  try {
    ScriptAnswer answer = reply != nullptr
                              ? answer_of(connection, trip.sent)
                              : ScriptAnswer{.delivery = Delivery::in_doubt, .error = connection.why_silent()};
    const Deadline now = LeaseClock::now();
    asked->answer = AcquireCommand::decode(std::move(answer), asked->refused_after);
    if (const auto time = asked->answer->server_time) connection.saw_server_time(connection.called_at(), now, time);
    if (reply != nullptr && needs_eval(*reply)) asked->answer->again = true;  // the server has just lost its scripts
  } catch (const std::bad_alloc&) {
    asked->answer.emplace(AcquireAnswer{Doubtful{nullptr, Error{Errc::unknown_outcome, {}}}, asked->refused_after});
  }
  asked->woken.notify_one();
}

// Wakes the next thread that waits for a reply of this trip. If there is none, returns the connection.
void SharedQuestions::pass_on(Trip& trip) noexcept {
  if (trip.in_use || !trip.connection) return;
  Connection& connection = **trip.connection;
  while (connection.dead() && !trip.asked.empty()) conclude(trip, nullptr);
  for (Question* each : trip.asked.all()) {
    if (each != nullptr) return each->woken.notify_one();
  }
  if (connection.broken()) pool_.park(trip.connection->keep());
  trip.connection.reset();
}

// Wakes the first waiting thread, which takes a connection.
void SharedQuestions::call_next() noexcept {
  if (!taking_ && !waiting_.empty()) waiting_.front()->woken.notify_one();
}

void SharedQuestions::give_up(Question& mine) {
  if (mine.trip) {
    mine.answer = AcquireCommand::decode(
        {.delivery = Delivery::in_doubt, .error = no_answer(node_.server(), mine.limits.stop.stop_requested())},
        mine.refused_after);
  } else {
    mine.answer.emplace(AcquireAnswer{pool_.none_free(mine.limits), {}});
  }
  forget(mine);
}

void SharedQuestions::forget(Question& mine) noexcept {
  std::erase(waiting_, &mine);
  if (mine.trip) {
    std::ranges::replace(mine.trip->asked.all(), &mine, static_cast<Question*>(nullptr));
    pass_on(*mine.trip);
  }
  call_next();
}

}  // namespace redlease::inline v0::detail
