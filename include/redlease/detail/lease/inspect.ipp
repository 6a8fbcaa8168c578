#include "redlease/detail/lease/inspect.hpp"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <random>
#include <utility>

#include "redlease/detail/base/function_ref.hpp"
#include "redlease/detail/io/signal.hpp"
#include "redlease/detail/io/task.hpp"
#include "redlease/detail/lease/core.hpp"
#include "redlease/detail/lease/once_record.hpp"
#include "redlease/detail/plan/batch_size.hpp"

namespace redlease::inline v0::detail {
namespace {

// Makes a request for each of many names, one batch after another.
class BatchReader {
 public:
  // Makes the request for the name at this index, stores its result, and returns its error.
  using Read = FunctionRef<Task<Error>(std::size_t)>;

  BatchReader(std::size_t count, Read read) : read_(read), unread_(count) {
    std::iota(unread_.begin(), unread_.end(), std::size_t{0});  // NOLINT(*-use-ranges): libc++ 20 lacks that iota
  }

  // Returns the error that has ended the reading, or one without a code.
  Task<Error> run(Loop& loop) {
    Caller* const caller = co_await CurrentCaller();
    std::ranges::shuffle(unread_, std::mt19937_64(loop.random()));
    while (!error_.code && !unread_.empty()) {
      const Deadline begun = loop.now();
      const std::size_t count = std::min(size_.get(), unread_.size());
      Signal done(loop);
      TaskGroup tasks;
      running_ = count;
      for (std::size_t i = 0; i < count; ++i) tasks.spawn(read_next(done), caller);
      if (running_ > 0) co_await done.wait();
      if (refused_.empty()) {
        size_.on_round(count, loop.now() - begun);
      } else {
        size_.on_overload();
        unread_.insert(unread_.end(), refused_.begin(), refused_.end());
        refused_.clear();
      }
    }
    co_return std::move(error_);
  }

 private:
  Task<void> read_next(Signal& done) {
    const std::size_t index = unread_.back();
    unread_.pop_back();
    Error error = co_await read_(index);
    if (error.code == Errc::overloaded && size_.get() > 1) {
      refused_.push_back(index);
    } else if (!error_.code && error.code != Errc::not_a_lease) {
      error_ = std::move(error);
    }
    if (--running_ == 0) done.set();
  }

  const Read read_;
  BatchSize size_;
  std::vector<std::size_t> unread_;   // the last index is read first
  std::vector<std::size_t> refused_;  // those of this batch that must wait for a smaller one
  std::size_t running_{0};
  Error error_;
};

Task<Error> read_inspection(Core& core, Backend& backend, const std::string& key, const std::stop_token& stop,
                            TimedInspection& into) {
  into.asked = LeaseClock::now();
  const Cancellation cancellation{into.asked + core.call_timeout, stop};
  Result<LeaseInfo> info = co_await backend.inspect(key, InspectScope::all, cancellation);
  into.answered = LeaseClock::now();
  if (!info.has_value()) co_return info.error();
  into.info = std::move(info).value();
  co_return Error();
}

Task<Error> read_last_run(Core& core, Backend& backend, const std::string& key, const std::stop_token& stop,
                          Result<std::optional<RunRecord>>& into) {
  const RecordRequest request{key};
  const Cancellation cancellation{deadline_in(core.call_timeout), stop};
  const Result<RecordReply> found = co_await backend.swap_record(request, cancellation);
  into = last_run_in(core, key, found);
  if (!into.has_value()) co_return into.error();
  co_return Error();
}

// Calls `read` for each key, with the element of `results` that it is to fill.
template <class Each, class Read>
Result<std::vector<Each>> read_all(Core& core, const std::vector<std::string>& keys, const std::stop_token& stop,
                                   const Each& initial, Read read) {
  std::vector<Each> results(keys.size(), initial);
  Backend& backend = core.backend();
  const auto read_one = [&](std::size_t index) { return read(core, backend, keys[index], stop, results[index]); };
  BatchReader reader(keys.size(), read_one);
  Error error = backend.loop().run([&] { return reader.run(backend.loop()); });
  if (error.code) return error;
  return results;
}

}  // namespace

Result<LeaseInfo> inspect_name(const Client& client, const LeaseKey& name, InspectScope scope) {
  const std::shared_ptr<Core> core = Core::of(client);
  const std::string key = core->full_name(name.str());
  const Cancellation cancellation = core->call_cancellation();
  return core->run([&](Backend& backend) { return backend.inspect(key, scope, cancellation); });
}

Result<std::vector<TimedInspection>> inspect_all(const Client& client, std::span<const std::string> names,
                                                 const std::stop_token& stop) {
  const std::shared_ptr<Core> core = Core::of(client);
  std::vector<std::string> keys;
  keys.reserve(names.size());
  for (const std::string& name : names) keys.push_back(core->full_name(LeaseKey(name).str()));
  return read_all(*core, keys, stop, TimedInspection{}, read_inspection);
}

Result<std::vector<Result<std::optional<RunRecord>>>> last_run_of_all(const Client& client,
                                                                      std::span<const std::string> names,
                                                                      const std::stop_token& stop) {
  const std::shared_ptr<Core> core = Core::of(client);
  std::vector<std::string> keys;
  keys.reserve(names.size());
  for (const std::string& name : names) keys.push_back(job_key(*core, name));
  const Result<std::optional<RunRecord>> no_run = std::optional<RunRecord>();
  return read_all(*core, keys, stop, no_run, read_last_run);
}

}  // namespace redlease::inline v0::detail
