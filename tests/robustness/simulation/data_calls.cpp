// The workload for the reads, writes and updates of Client and AsyncClient. It checks what a caller can see, and leaves
// the comparison with the servers' data to DataCheck.
#include <algorithm>
#include <exception>
#include <memory>
#include <stdexcept>

#include "framework/clients/event_loop.hpp"
#include "history.hpp"
#include "redlease/redlease.hpp"
#include "worker.hpp"

namespace redlease::sim {
namespace {

constexpr std::size_t large_reply_size = 9'000;

// Returns another name in the same slot of a cluster. A hash tag would do that too, but name_of() knows none.
const std::string& name_in_slot_of(const std::string& name) {
  static std::map<std::string, std::string> found;
  std::string& other = found[name];
  const std::uint16_t slot = detail::slot_of(name);
  for (int number = 0; other.empty() || detail::slot_of(other) != slot; ++number)
    other = fmt::format("beside:{}", number);
  return other;
}

void expect_refusal_by_quorum(const Worker& worker, const Call& call) {
  const auto expect_refusal = [&](std::string_view what, const auto& function) {
    try {
      (void)function();
    } catch (const std::invalid_argument&) {
      return;
    }
    report_violation("write", call.key, fmt::format("of {}: a quorum has not refused {}", call.actor, what));
  };
  const Commands commands{{"GET", DataCheck::log_key(call.key)}};
  const Client& client = worker.client;
  expect_refusal("update",
                 [&] { return client.update(call.key, commands, [](const Replies&) { return Commands(); }); });
  expect_refusal("a read without a lease", [&] { return client.read(commands); });
  const Call own = worker.begin("refused:" + call.actor);
  const std::optional<Lease> lease = client.try_acquire<Lease>(own.key, {.ttl = 3s}).lease();
  if (!lease) return;
  // A lease that has ended is reported as lost before anything else is checked.
  const auto unless_lost = [&](const Result<Replies>& result) {
    if (!result.has_value() && !lease->held()) throw std::invalid_argument("it has ended");
  };
  expect_refusal("read", [&] { unless_lost(client.read(*lease, commands)); });
  expect_refusal("write", [&] { unless_lost(client.write(*lease, commands)); });
}

// One call for a lease, and the reads and writes under it.
class DataWork {
 public:
  DataWork(const Worker& worker, const Call& call, LeaseOptions options)
      : worker_(worker), world_(worker.world), calls_{call}, options_(std::move(options)) {
    options_.progress_timeout.reset();
    options_.on_lost = [this](LossCause cause) { loss_ = cause; };
  }

  void run() {
    if (one_in(4)) read_without_lease();
    const bool has_several = call().key.starts_with("job:") && one_in(3);
    if (has_several) {
      const Target<MultiLeaseGuard> names = multi_lease(std::vector<LeaseKey>{call().key, add_name()});
      one_in(2) ? update(names) : hold_guard(names);
    } else if (one_in(4)) {
      hold_lease();
    } else {
      const LeaseKey name = call().key;
      one_in(3) ? hold_guard(name) : update(name);
    }
    if (loss_) check_loss(*loss_);
    if (one_in(4)) read_without_lease();
  }

 private:
  struct Abandoned {};  // thrown by the function of an update

  struct Outcome {
    Result<Replies> result;
    bool is_async{false};
    bool is_aborted{false};  // whether its AsyncClient was destroyed meanwhile
  };

  const Call& call() const { return calls_.front(); }
  Commands reads() const { return {{"GET", DataCheck::log_key(call().key)}}; }

  std::string add_name() {
    std::string name = world_.shared_key();
    if (name == call().key || world_.scenario.is(Topology::cluster)) name = name_in_slot_of(call().key);
    calls_.push_back(worker_.begin(name));
    call().record("together with " + name);
    if (options_.fence_floor) world_.checker.on_floor(name, *options_.fence_floor);
    return name;
  }

  void update(const auto& target) {
    const RandomStop stop(worker_);
    DataCheck::Write* write = nullptr;
    std::vector<Guard::Grant> grants;
    Deadline deadline{};
    const auto decide = [&](const Replies& old, const Guard& guard) -> Commands {
      if (!std::exchange(grants, guard.grants()).empty()) report("the function of update is called twice");
      DataCheck::Basis basis = world_.data.on_read(call(), call().begin, old.at(0));
      work_under(guard);
      deadline = guard.deadline();
      if (one_in(16)) throw Abandoned();
      if (one_in(16)) return {};
      write = &begin_write(std::move(basis));
      return commands_of(*write);
    };
    const bool is_async = one_in(3);
    bool has_awaited_release = !is_async;
    try {
      const Outcome outcome = is_async
                                  ? update_on_loop(target, decide, stop)
                                  : Outcome{worker_.client.update(target, reads(), decide, options_, stop.token())};
      const Result<Replies>& result = outcome.result;
      const bool is_stopped = stop.is_requested() || outcome.is_aborted;
      if (grants.empty()) {
        stop.on_return(call(), 2 * options_.op_timeout_or_default());
        if (result.has_value()) report("update has succeeded without its function");
        const Error& error = result.error();
        if (error.code == Errc::unknown_outcome) report("update is in doubt without its function");
        if (outcome.is_aborted) return call().record(error.detail);
        return on_refusal(error, error.code == Errc::busy ? AcquireOutcome::busy : AcquireOutcome::unavailable, stop);
      }
      if (write != nullptr) end_write(*write, result, is_stopped, deadline);
      if (write != nullptr && result.has_value()) ++(is_async ? summary().async_updates : summary().updates);
      if (write == nullptr && !result.has_value()) report("update has failed, although it had nothing to write");
      // A stop request ends the wait for the write and its release. An asynchronous update waits for no other release.
      has_awaited_release = write != nullptr ? !is_stopped : !is_async;
    } catch (const Abandoned&) {
      call().record("is abandoned by the function of update");
    }
    if (LeaseClock::now() < deadline) check_released(grants, has_awaited_release);
  }

  // Runs AsyncClient::update, and throws what `decide` has thrown. Sometimes it cancels the update by destroying the
  // AsyncClient, either during the acquire or during the write.
  Outcome update_on_loop(const auto& target, const auto& decide, const RandomStop& stop) const {
    const auto has_ended = std::make_shared<bool>(false);
    LeaseOptions options = options_;
    options.on_lost = [has_ended, name = call().key, on_lost = options_.on_lost](LossCause cause) {
      if (*has_ended) report_violation("loss", name, "calls on_lost after its update has completed");
      on_lost(cause);
    };
    testing_support::AsyncCaller caller(worker_.client);
    const auto decide_unless_cancelled = [&](const Replies& old, const Guard& guard) {
      if (stop.is_requested() || !caller.leases) report("the function of update is called after a cancellation");
      return decide(old, guard);
    };
    std::optional<Result<Replies>> pending;
    std::exception_ptr exception;
    caller.leases->update(target, reads(), decide_unless_cancelled, options, stop.token(),
                          [&](const std::exception_ptr& thrown, Result<Replies> result) {
                            *has_ended = true;
                            exception = thrown;
                            pending.emplace(std::move(result));
                          });
    const bool aborts = one_in(6);
    if (aborts && one_in(2)) caller.loop.run_one();  // this calls `decide`, unless the acquire has failed
    Outcome outcome = complete(caller, pending, aborts);
    if (exception) std::rethrow_exception(exception);
    return outcome;
  }

  // A release that the update has not awaited must follow soon, unless a fault comes first.
  void check_released(const std::vector<Guard::Grant>& grants, bool was_awaited) const {
    if (options_.min_hold || !is_undisturbed()) return;
    const auto check = [&world = world_, grants, actor = call().actor, begin = call().begin] {
      if (world.checker.availability.applies_since(begin)) return;
      for (const Guard::Grant& grant : grants) {
        const std::string& name = grant.key.str();
        const Entry* const lease = world.servers.primary(world.servers.shard_of(name)).redis().find(name);
        if (lease != nullptr && lease->text == grant.token.str())
          report_violation("release", name, fmt::format("of {} remains after its update", actor));
      }
    };
    if (was_awaited && options_.await_release) return check();
    after(world_.scenario.min_timeout, check);
  }

  void hold_guard(const auto& target) {
    const RandomStop stop(worker_);
    const auto guard = worker_.client.try_acquire(target, options_, stop.token());
    if (!guard) return on_refusal(guard.error(), guard.outcome(), stop);
    read_and_write<Guard>(*guard);
  }

  void hold_lease() {
    options_ = without_guard_options(options_);
    options_.on_lost = nullptr;
    const RandomStop stop(worker_);
    const auto lease = worker_.client.try_acquire<Lease>(call().key, options_, stop.token());
    if (!lease) return on_refusal(lease.error(), lease.outcome(), stop);
    const Deadline deadline = lease->deadline();
    read_and_write(*lease);
    if (const std::optional<LossCause> cause = lease->loss(); LeaseClock::now() < deadline) loss_ = cause;
  }

  // A name may reach its max_hold, expire or be broken before the call has all names and has read.
  void on_refusal(const Error& error, AcquireOutcome outcome, const RandomStop& stop) const {
    call().record(error.detail);
    const bool may_have_ended = options_.max_hold || (calls_.size() > 1 && error.code == Errc::lost);
    if (!stop.is_requested() && !may_have_ended) worker_.check_refusal(call(), options_, outcome);
  }

  // The checker knows the holder only here, because a write with an unknown outcome gives the lease up.
  void work_under(const Guard& guard) const {
    std::deque<Checker::Holder> holders;
    for (const Call& each : calls_) holders.emplace_back(world_.checker, each, options_, guard);
    sleep_for(worker_.hold_time(options_));
  }
  void work_under(const Lease& lease) const {
    const Checker::Holder holder(world_.checker, call(), options_, Claim::of(lease));
    sleep_for(worker_.hold_time(options_));
  }

  // Writes even if the lease was lost during the work, and goes on after a write that has failed.
  template <class Holder>
  void read_and_write(const Holder& holder) {
    std::optional<DataCheck::Basis> basis = read(holder);
    if (holder.held()) work_under(holder);
    while (basis) {
      write(holder, *std::move(basis));
      basis = one_in(3) ? read(holder) : std::nullopt;
    }
  }

  template <class Holder>
  std::optional<DataCheck::Basis> read(const Holder& holder) const {
    const Call reading = worker_.begin(call().key);
    const Deadline deadline = holder.deadline();
    const bool was_held = holder.held();
    const RandomStop stop(worker_);
    const Outcome outcome = send([&](const auto& client, auto... handler) {
      return client.read(holder, reads(), stop.token(), std::move(handler)...);
    });
    check_time(reading, stop);
    if (!outcome.result.has_value()) {
      const Error& error = outcome.result.error();
      call().record(error.detail);
      if (error.code == Errc::lost && holder.held()) report("is held after a read has found it lost");
      if (was_held && !stop.is_requested() && !outcome.is_aborted) expect_fault("read", deadline);
      return std::nullopt;
    }
    if (!was_held) report("is read after its loss");
    ++(outcome.is_async ? summary().async_reads : summary().reads);
    return world_.data.on_read(call(), reading.begin, outcome.result.value().at(0));
  }

  void read_without_lease() const {
    const Call reading{worker_.process, worker_.name, call().key};
    const RandomStop stop(worker_);
    const Outcome outcome = send(
        [&](const auto& client, auto... handler) { return client.read(reads(), stop.token(), std::move(handler)...); });
    reading.expect_within(ClientOptions().call_timeout, "a read without a lease");
    stop.on_return(reading);
    if (outcome.result.has_value()) {
      ++(outcome.is_async ? summary().async_reads_without_lease : summary().reads_without_lease);
      return world_.data.on_read_without_lease(reading, outcome.result.value().at(0));
    }
    reading.record(outcome.result.error().detail);
    if (!stop.is_requested() && !outcome.is_aborted) worker_.expect_fault(reading, {}, "a read without a lease");
  }

  template <class Holder>
  void write(const Holder& holder, DataCheck::Basis basis) {
    const Call writing = worker_.begin(call().key);
    const Deadline deadline = holder.held() ? holder.deadline() : Deadline::min();
    DataCheck::Write& write = begin_write(std::move(basis));
    const Commands commands = commands_of(write);
    const RandomStop stop(worker_);
    const Outcome outcome = send([&](const auto& client, auto... handler) {
      return client.write(holder, commands, stop.token(), std::move(handler)...);
    });
    const Result<Replies>& result = outcome.result;
    end_write(write, result, stop.is_requested() || outcome.is_aborted, deadline);
    check_time(writing, stop);
    if (result.has_value()) {
      ++(outcome.is_async ? summary().async_writes : summary().writes);
    } else if ((result.error().code == Errc::unknown_outcome || result.error().code == Errc::lost) && holder.held()) {
      report("is still held after " + result.error().detail);
    }
  }

  // Calls `start` either with the Client, or with an AsyncClient and a handler.
  Outcome send(const auto& start) const {
    if (!one_in(3)) return {start(worker_.client)};
    testing_support::AsyncCaller caller(worker_.client);
    std::optional<Result<Replies>> pending;
    start(*caller.leases, testing_support::into(pending));
    return complete(caller, pending, /*aborts=*/one_in(8));
  }

  // Runs the loop until the operation has completed. If `aborts`, it first destroys the AsyncClient at a random moment.
  Outcome complete(testing_support::AsyncCaller& caller, std::optional<Result<Replies>>& pending, bool aborts) const {
    if (aborts) {
      sleep_for(between(1us, 10ms));
      caller.leases.reset();
    }
    Outcome outcome{caller.loop.await(pending), /*is_async=*/true, aborts};
    caller.leases.reset();
    if (caller.loop.has_work()) report_violation("completion", call().key, "has completed twice for " + call().actor);
    return outcome;
  }

  DataCheck::Write& begin_write(DataCheck::Basis basis) {
    if (const auto strike = std::exchange(worker_.process.before_next_write, nullptr)) strike();
    return world_.data.begin_write(call(), options_.fenced, std::move(basis));
  }

  Commands commands_of(const DataCheck::Write& write) {
    const std::string log = DataCheck::log_key(write.name);
    Commands commands{{"APPEND", log, write.entry}};
    has_failing_command_ = one_in(16);
    if (has_failing_command_) {
      commands.push_back({"INCR", log});
      commands.push_back({"APPEND", log, write.entry});
    } else if (one_in(32)) {  // a repeat must get this reply from the write's record
      const std::string key = fmt::format("large:{{{}}}", write.name);
      commands.push_back({"SET", key, std::string(large_reply_size, 'x')});
      commands.push_back({"GET", key});
    }
    return commands;
  }

  void end_write(DataCheck::Write& write, const Result<Replies>& result, bool is_stopped, Deadline deadline) {
    world_.data.end_write(write, result);
    if (!is_stopped && is_undisturbed()) world_.data.expect_deletion(write);
    if (result.has_value()) {
      if (has_failing_command_) report("a write has succeeded despite its failing command");
      const Replies& replies = result.value();
      if (replies.size() > 1 && replies.back() != std::string(large_reply_size, 'x'))
        report("a write has succeeded without its large reply");
      return;
    }
    const Error& error = result.error();
    const bool has_failed_as_planned = has_failing_command_ && error.failed_command == 2;
    if (!is_stopped && !has_failed_as_planned) expect_fault("write", deadline);
    // Few faults can end a lease before its deadline, and update's own release must not.
    const auto may_have_ended = [&](const Call& each) {
      return world_.checker.exclusion.applies_since(each.key, each.begin);
    };
    if (error.code == Errc::lost && LeaseClock::now() < deadline && std::ranges::none_of(calls_, may_have_ended))
      report_violation("loss", call().key,
                       fmt::format("of {} is lost at its write, and no fault explains it", call().actor));
    // A write that has run is in doubt again if a repeat, which was sent for its confirmation, gets no answer.
    const bool awaits_acks = world_.scenario.acks > 0 && write.state == DataCheck::Write::State::unconfirmed;
    if (error.code == Errc::unknown_outcome || awaits_acks) may_be_given_up_ = true;
  }

  // A call gives up at the deadline of a write, but may then still wait for the replicas.
  void check_time(const Call& request, const RandomStop& stop) const {
    const Millis limit = std::max<Millis>(options_.ttl, 30s);
    request.expect_within(world_.scenario.acks > 0 ? 2 * limit : limit, "a read or write");
    stop.on_return(request);
  }

  void check_loss(LossCause cause) const {
    if (cause == LossCause::unknown_write) {
      if (!may_be_given_up_) report_violation("loss", call().key, "is given up, although no write is in doubt");
      return;
    }
    // The guard does not tell which name was lost, so a fault at any of them explains it.
    const auto explains = [&](const Call& each) { return world_.checker.explains_loss(each, cause, options_); };
    world_.checker.on_lost(*std::find_if(calls_.begin(), calls_.end() - 1, explains), cause, options_);
  }

  bool is_undisturbed() const {
    return std::ranges::all_of(calls_, [&](const Call& each) { return worker_.is_undisturbed(each, options_); });
  }

  // `deadline` is the one that the lease had before the request.
  void expect_fault(std::string_view what, Deadline deadline) const {
    if (LeaseClock::now() < deadline && is_undisturbed()) worker_.expect_fault(call(), options_, what);
  }

  [[noreturn]] void report(const std::string& what) const {
    report_violation("write", call().key, fmt::format("of {}: {}", call().actor, what));
  }

  const Worker& worker_;
  World& world_;
  std::deque<Call> calls_;  // one for each name, of which the first has the data
  LeaseOptions options_;
  std::optional<LossCause> loss_;
  bool has_failing_command_{false};  // of the latest write
  bool may_be_given_up_{false};
};

}  // namespace

void work_with_data(const Worker& worker, const Call& call, const LeaseOptions& options) {
  if (worker.world.scenario.is(Topology::quorum)) return expect_refusal_by_quorum(worker, call);
  DataWork(worker, call, options).run();
}

}  // namespace redlease::sim
