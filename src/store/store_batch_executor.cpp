#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <new>
#include <span>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "../base/mutex.hpp"
#include "../base/nap.hpp"
#include "../base/out_of_memory.hpp"
#include "../os/thread.hpp"
#include "answers.hpp"
#include "redlease/store/batch_executor.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

using Answer = BatchExecutor::Answer;
using Said = BatchExecutor::Said;

std::shared_ptr<const Error> unknown(const char* why) noexcept {
  return shared_error([why] { return Error{Errc::unknown_outcome, why}; });
}

// Tasks with copies of their strings. clear() keeps the memory, so that add() rarely allocates.
class Tasks {
 public:
  struct Owned {
    BatchExecutor::Task task;
    std::string key, token;
    Deadline limit;  // when its op_timeout ends
    bool told;       // answered, or reported as late
  };

  bool empty() const noexcept { return count_ == 0; }
  std::span<Owned> all() noexcept { return std::span(tasks_).first(count_); }
  void add(const BatchExecutor::Task& task) {
    if (count_ == tasks_.size()) tasks_.emplace_back();
    Owned& next = tasks_[count_];
    next.task = task;
    next.key = task.key;
    next.token = task.token;
    next.limit = deadline_in(task.op_timeout);
    next.told = false;
    ++count_;
  }
  void clear() noexcept { count_ = 0; }

 private:
  std::vector<Owned> tasks_;
  std::size_t count_{0};  // tasks in use; the others only keep their memory
};

Answer carry_out(LeaseStore& store, const Tasks::Owned& each, const Limits& limits) noexcept {
  const BatchExecutor::Task& task = each.task;
  Answer answer;
  try {
    switch (task.verb) {
      case BatchExecutor::Verb::renew: answer = answer_from(store.renew(each.key, each.token, task.ttl, limits)); break;
      case BatchExecutor::Verb::adopt: answer = answer_from(store.adopt(each.key, each.token, task.ttl, limits)); break;
      case BatchExecutor::Verb::release:
        answer = answer_from(task.min_hold ? store.release_after(each.key, each.token, *task.min_hold, limits)
                                           : store.release(each.key, each.token, limits));
    }
  } catch (...) {  // the store's exception, or std::bad_alloc: the call may have been executed
    answer.said = Said::unknown;
    answer.error = unknown("the store threw an exception, so it may have been done");
  }
  answer.ticket = task.ticket;
  answer.number = task.number;
  return answer;
}

// Calls the store on a thread of its own, or on the thread that calls flush().
class StoreBatchExecutor final : public BatchExecutor {
 public:
  StoreBatchExecutor(LeaseStore& store, bool own_thread) : store_(store) {
    if (own_thread) {
      thread_ = start_thread("redlease-store", [this](const std::stop_token& stop) { run(stop); });
    }
  }

  bool ready(LeaseClock::duration) override { return true; }

  void add(const Task& task) override {
    const MutexLock lock(mutex_);
    make_room(answers_, answers_.size() + added_.all().size() + 1);
    added_.add(task);
    next_limit_ = std::min(next_limit_, added_.all().back().limit);
  }

  void flush(const Limits& limits) override {
    if (thread_.joinable()) {
      work_.notify_one();
    } else {
      carry_out_added([&](const Tasks::Owned&) { return limits; });
    }
  }

  void wait(Deadline until, News& news) override {
    const MutexLock lock(mutex_);
    while (answers_.empty() && !woken_) {
      const Deadline now = LeaseClock::now();
      if (now >= next_limit_) {
        tell_late(now);
      } else if (now < until) {
        wake_.wait_for(mutex_, slice(std::min(until, next_limit_), now));
      } else {
        break;
      }
    }
    woken_ = false;
    hand_out(answers_, news);
  }

  void wake() noexcept override {
    {
      const MutexLock lock(mutex_);
      woken_ = true;
    }
    wake_.notify_one();
  }

 private:
  void run(const std::stop_token& stop) noexcept {
    while (!stop.stop_requested()) {
      {
        const MutexLock lock(mutex_);
        work_.wait(mutex_, stop, [&]() REDLEASE_REQUIRES(mutex_) { return !added_.empty(); });
      }
      carry_out_added([&](const Tasks::Owned& each) { return Limits{each.limit, stop}; });
    }
  }

  template <class LimitsOf>
  void carry_out_added(LimitsOf limits_of) {
    std::span<Tasks::Owned> tasks;
    {
      const MutexLock lock(mutex_);
      std::swap(added_, under_way_);
      tasks = under_way_.all();
    }
    for (Tasks::Owned& each : tasks) {
      if (const MutexLock lock(mutex_); each.told) continue;  // reported as late: the caller adds it again if need be
      Answer answer = carry_out(store_, each, limits_of(each));
      while (!tell(each, answer)) nap({deadline_in(Millis(1)), {}});
    }
    const MutexLock lock(mutex_);
    under_way_.clear();
  }

  // False: there is no memory for the answer now.
  bool tell(Tasks::Owned& of, Answer& answer) noexcept {
    try {
      const MutexLock lock(mutex_);
      answers_.push_back(std::move(answer));
      of.told = true;
    } catch (const std::bad_alloc&) {
      return false;
    }
    wake_.notify_one();
    return true;
  }

  void tell_late(Deadline now) REDLEASE_REQUIRES(mutex_) {
    next_limit_ = Deadline::max();
    for (Tasks* const tasks : {&under_way_, &added_}) {
      for (Tasks::Owned& each : tasks->all()) {
        if (each.told) continue;
        if (each.limit > now) {
          next_limit_ = std::min(next_limit_, each.limit);
          continue;
        }
        answers_.push_back({.ticket = each.task.ticket,
                            .number = each.task.number,
                            .said = Said::late,
                            .error = unknown("the store did not answer within the limit, and may yet")});
        each.told = true;
      }
    }
  }

  LeaseStore& store_;
  Mutex mutex_;
  std::condition_variable_any wake_, work_;
  Tasks added_ REDLEASE_GUARDED_BY(mutex_), under_way_ REDLEASE_GUARDED_BY(mutex_);
  Answers answers_ REDLEASE_GUARDED_BY(mutex_);
  Deadline next_limit_ REDLEASE_GUARDED_BY(mutex_){Deadline::max()};
  bool woken_ REDLEASE_GUARDED_BY(mutex_){false};
  std::jthread thread_;  // the last member: it uses the others
};

}  // namespace

std::unique_ptr<BatchExecutor> inline_batch_executor(LeaseStore& store) {
  return std::make_unique<StoreBatchExecutor>(store, false);
}
std::unique_ptr<BatchExecutor> threaded_batch_executor(LeaseStore& store) {
  return std::make_unique<StoreBatchExecutor>(store, true);
}

}  // namespace redlease::inline v0
