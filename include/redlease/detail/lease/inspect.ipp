#include "redlease/detail/lease/inspect.hpp"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <utility>

#include "redlease/detail/base/function_ref.hpp"
#include "redlease/detail/io/signal.hpp"
#include "redlease/detail/io/task.hpp"
#include "redlease/detail/lease/core.hpp"
#include "redlease/detail/lease/once_record.hpp"

namespace redlease::inline v0::detail {
namespace {

// How many requests are in flight at once. An inspection can take the server much longer than the read of a record.
constexpr std::size_t inspections_at_once = 256, records_at_once = 512;

// Makes a request for each of many names. Each of its tasks sends the next request when its last one has ended.
class ReadBatch {
 public:
  // Makes the request for the name at this index, stores its result, and returns its error.
  using Read = FunctionRef<Task<Error>(std::size_t)>;

  ReadBatch(std::size_t count, Read read) : read_(read), unread_(count) {
    std::iota(unread_.rbegin(), unread_.rend(), std::size_t{0});  // NOLINT(*-use-ranges): libc++ 20 lacks that iota
  }

  // Returns the error that has ended the batch, or one without a code.
  Task<Error> run(Loop& loop, std::size_t at_once) {
    Caller* const caller = co_await CurrentCaller();
    Signal done(loop);
    TaskGroup tasks;
    running_ = std::min(at_once, unread_.size());
    for (std::size_t left = running_; left > 0; --left) tasks.spawn(read_in_turn(done), caller);
    if (running_ > 0) co_await done.wait();
    co_return std::move(error_);
  }

 private:
  Task<void> read_in_turn(Signal& done) {
    while (!error_.code && !unread_.empty()) {
      const std::size_t index = unread_.back();
      unread_.pop_back();
      Error error = co_await read_(index);
      // The server is too slow for so many requests at once, so leave this one to the other tasks.
      if (error.code == Errc::overloaded && running_ > min_tasks) {
        unread_.push_back(index);
        break;
      }
      if (!error_.code && error.code != Errc::not_a_lease) error_ = std::move(error);
    }
    if (--running_ == 0) done.set();
  }

  static constexpr std::size_t min_tasks = 8;
  const Read read_;
  std::vector<std::size_t> unread_;  // the last index is read first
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
                                   std::size_t at_once, const Each& initial, Read read) {
  std::vector<Each> results(keys.size(), initial);
  Backend& backend = core.backend();
  const auto read_one = [&](std::size_t index) { return read(core, backend, keys[index], stop, results[index]); };
  ReadBatch batch(keys.size(), read_one);
  Error error = backend.loop().run([&] { return batch.run(backend.loop(), at_once); });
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
  return read_all(*core, keys, stop, inspections_at_once, TimedInspection{}, read_inspection);
}

Result<std::vector<Result<std::optional<RunRecord>>>> last_run_of_all(const Client& client,
                                                                      std::span<const std::string> names,
                                                                      const std::stop_token& stop) {
  const std::shared_ptr<Core> core = Core::of(client);
  std::vector<std::string> keys;
  keys.reserve(names.size());
  for (const std::string& name : names) keys.push_back(job_key(*core, name));
  const Result<std::optional<RunRecord>> no_run = std::optional<RunRecord>();
  return read_all(*core, keys, stop, records_at_once, no_run, read_last_run);
}

}  // namespace redlease::inline v0::detail
