// The client processes. They use only the public API.
#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "history.hpp"
#include "kinds.hpp"
#include "redlease/async.hpp"
#include "redlease/redlease.hpp"
#include "world.hpp"

namespace redlease::sim {
namespace {

// Requests a stop at a random instant of a call, or never.
class RandomStop {
 public:
  explicit RandomStop(bool enabled) {
    if (!enabled) return;
    std::thread([state = state_] {
      sleep_for(between(1us, 1s));
      state->at = Host::current().monotonic_time();
      state->source.request_stop();
    }).detach();
  }
  std::stop_token token() const { return state_->source.get_token(); }
  void on_return(const Call& call) const {
    if (state_->source.stop_requested()) call.expect_by(state_->at + 60ms, "the return after a stop request");
  }

 private:
  struct State {
    std::stop_source source;
    Duration at{};
  };
  const std::shared_ptr<State> state_{std::make_shared<State>()};
};

class EventLoop {
 public:
  void post(std::function<void()> function) {
    const std::scoped_lock lock(mutex_);
    queue_.push_back(std::move(function));
    posted_.notify_one();
  }
  void run_one() {
    std::unique_lock lock(mutex_);
    posted_.wait(lock, [this] { return !queue_.empty(); });
    const std::function<void()> function = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    function();
  }
  bool is_empty() const { return queue_.empty(); }

 private:
  std::mutex mutex_;
  std::condition_variable posted_;
  std::deque<std::function<void()>> queue_;
};

// A waiter may have to leave the queue after its wait.
Duration acquire_limit(const LeaseOptions& options) {
  return std::max(options.wait, op_timeout_of(options)) + op_timeout_of(options);
}

// One thread of a process.
class Worker {
 public:
  Worker(World& world, Process& process, Client& client, std::size_t number)
      : world_(world), process_(process), client_(client), name_(fmt::format("{}.{}", process.name, number)) {}

  void run_random_calls() {
    const Duration max_idle = between(5ms, 3s);
    if (world_.phase == World::Phase::baseline) take_fair_turns(world_, client_, process_, name_);
    await(World::Phase::faults);
    for (; world_.phase == World::Phase::faults && !process_.exiting; sleep_for(dice().up_to(max_idle)))
      one_in(12) ? administer() : contend();
    if (!await(World::Phase::recovery)) return;
    probe();
    take_fair_turns(world_, client_, process_, name_);
  }

  void run_convoys() {
    Convoy& convoy = world_.convoy;
    for (int round = convoy.round; round < 2 && !process_.exiting; ++round) {
      sleep_for(dice().up_to(300ms));
      convoy.waiting[name_] = now();
      while (!process_.exiting && !take_turn()) sleep_for(50ms);
      convoy.waiting.erase(name_);
      while (convoy.round == round && !process_.exiting) sleep_for(50ms);
    }
  }

  std::stop_token exit_requested;

 private:
  bool await(World::Phase phase) const {
    while (world_.phase < phase && !process_.exiting) sleep_for(100ms);
    return !process_.exiting;
  }

  Call begin(std::string key) const {
    Call call{process_, name_, std::move(key)};
    world_.checker.on_request(call);
    return call;
  }

  template <class Function>
  auto within(Duration limit, const std::string& key, std::string_view what, Function function) const {
    const Call call{process_, name_, key};
    auto result = function();
    call.expect_within(limit, what);
    return result;
  }

  // A request has failed.
  void expect_fault(const Call& call, const LeaseOptions& options, std::string_view what) const {
    const Checker& checker = world_.checker;
    if (op_timeout_of(options) < world_.scenario.min_timeout || checker.availability.applies_since(call.begin) ||
        checker.exclusion.applies_since(call.begin))
      return;
    report_violation("outcome", call.key, fmt::format("of {}: {} failed, and no fault explains it", name_, what));
  }

  LeaseOptions random_options(bool is_order) const {
    const Duration min_timeout = world_.scenario.min_timeout;
    LeaseOptions options{.ttl = is_order ? world_.scenario.max_ttl : millis_between(6 * min_timeout, 3s),
                         .label = name_};
    if (!one_in(3)) options.wait = millis_between(1ms, 3s);
    if (one_in(2)) options.op_timeout = millis_between(min_timeout, op_timeout_of(options));
    if (is_impatient_ && !is_order) options.op_timeout = millis_between(1ms, min_timeout);
    if (one_in(8)) options.stop_before = dice().up_to(options.ttl / 2);
    if (one_in(16)) options.max_hold = options.stop_before + millis_between(1ms, 3s);
    if (one_in(16) && !is_order) options.min_hold = millis_between(1ms, 500ms);
    if (one_in(16)) options.fence_floor = FencingToken{dice().one_of(1'000)};
    options.renew = !one_in(16);
    return options;
  }

  Duration hold_time(const LeaseOptions& options) const {
    return one_in(long_hold_one_in_) ? dice().up_to(std::min<Duration>(2 * options.ttl, 3s)) : between(10us, 5ms);
  }

  void contend() {
    const bool is_order = one_in(3);
    const Call call = begin(is_order ? World::order_key() : world_.shared_key());
    const LeaseOptions options = random_options(is_order);
    const Millis timeout = op_timeout_of(options);
    call.record(fmt::format("requested, ttl {} wait {} op_timeout {} min_hold {}", options.ttl.count(),
                            options.wait.count(), timeout.count(), options.min_hold.value_or(0ms).count()));
    if (world_.scenario.all_kinds && !one_in(5)) {
      const RandomStop stop(one_in(stop_one_in_));
      return contend_with_any_kind(world_, client_, call, options, stop.token(), hold_time(options));
    }
    if (is_async_) return contend_on_loop(call, options);
    if (options.wait == 0ms) {
      AcquireResult result = client_.try_acquire(call.key, options);
      call.expect_within(timeout, "try_acquire");
      if (result.outcome() != AcquireOutcome::acquired && result.busy() == nullptr)
        expect_fault(call, options, "try_acquire");
      return on_result(call, options, std::move(result));
    }
    const RandomStop stop(one_in(stop_one_in_));
    AcquireResult result = client_.acquire(call.key, options, stop.token());
    call.expect_within(acquire_limit(options), "acquire");
    stop.on_return(call);
    on_result(call, options, std::move(result));
  }

  void contend_on_loop(const Call& call, const LeaseOptions& options) {
    EventLoop loop;
    std::optional<AsyncClient> leases(std::in_place, client_, [&](auto function) { loop.post(std::move(function)); });
    const RandomStop stop(one_in(stop_one_in_));
    AsyncResult result;
    int completions = 0;
    leases->acquire(call.key,
                    {options.ttl, options.wait, options.op_timeout, options.renew, options.max_hold, options.min_hold,
                     options.stop_before, options.fence_floor, options.label},
                    stop.token(), [&](AsyncResult given) {
                      result = std::move(given);
                      ++completions;
                    });
    if (one_in(16)) {
      sleep_for(between(1us, 500ms));
      return call.record("is dropped with its event loop");
    }
    loop.run_one();
    call.expect_within(acquire_limit(options), "an asynchronous acquire");
    stop.on_return(call);
    if (result.outcome() != AcquireOutcome::acquired)
      call.record(fmt::format("{}: {}", to_string(result.outcome()), result.error().detail));
    if (std::optional<AsyncGuard> guard = std::move(result).guard()) {
      work(call, options, *guard);
      const Call releasing = begin(call.key);
      const bool awaited = one_in(2);
      call.record("is released asynchronously");
      if (awaited) leases->release(*std::move(guard), [](ReleaseOutcome) {});
      awaited ? loop.run_one() : guard.reset();
      releasing.expect_within(awaited ? op_timeout_of(options) : 0ms, "an asynchronous release");
    }
    leases.reset();
    if (completions != 1 || !loop.is_empty())
      report_violation("completion", call.key, "has completed twice for " + name_);
  }

  void on_result(const Call& call, const LeaseOptions& options, AcquireResult result) {
    std::move(result).match(
        [&](Lease lease) {
          one_in(3) ? hold_by_hand(call, options, std::move(lease)) : hold_in_guard(call, options, std::move(lease));
        },
        [&](const Busy& busy) { call.record("busy: " + busy.holder); },
        [&](Claim claim) { on_unknown(call, options, std::move(claim)); },
        [&](const Unavailable& unavailable) { call.record("unavailable: " + unavailable.error.detail); });
  }

  void on_unknown(const Call& call, const LeaseOptions& options, Claim claim) {
    call.record("unknown: " + claim.error().detail);
    const Duration limit = between(100us, 1s);
    if (one_in(3)) {
      on_result(call, options, within(limit, call.key, "retry", [&] { return std::move(claim).retry(limit); }));
    } else if (one_in(2)) {
      const auto outcome = within(limit, call.key, "withdraw", [&] { return std::move(claim).withdraw(limit); });
      call.record(fmt::format("withdrawal: {}", to_string(outcome)));
    }
  }

  void hold_by_hand(const Call& call, const LeaseOptions& options, Lease lease) {
    {
      const Checker::Holder holder(world_.checker, call, options, *lease.fencing_token(),
                                   [&] { return lease.deadline(); });
      for (sleep_for(hold_time(options)); one_in(2) && lease.held(); sleep_for(between(10us, 20ms))) {
        const Deadline before = lease.deadline();
        const auto outcome = within(op_timeout_of(options), call.key, "renew", [&] { return lease.renew(); });
        call.record(fmt::format("renewal: {}", to_string(outcome)));
        if (outcome == RenewOutcome::lost) {
          world_.checker.on_lost(call, *lease.loss(), {.renew = false});
        } else if (outcome != RenewOutcome::renewed && lease.deadline() != before) {
          report_violation("loss", call.key, "has a new deadline after a failed renewal");
        }
      }
    }
    if (one_in(8) && lease.held() && options.ttl < world_.scenario.max_ttl) {
      const Deadline deadline = lease.deadline();
      Lease adopted = client_.adopt(call.key, lease.token(), options);
      lease.abandon();
      lease = std::move(adopted);
      const RenewOutcome renewed = lease.renew();
      call.record(fmt::format("adoption: {}", to_string(renewed)));
      if (renewed != RenewOutcome::renewed && LeaseClock::now() < deadline) expect_fault(call, options, "adoption");
    }
    release(call, options, std::move(lease));
  }

  void hold_in_guard(const Call& call, LeaseOptions options, Lease lease) {
    int losses = 0;
    options.on_lost = [&](LossCause) { ++losses; };
    try {
      LeaseGuard guard(client_, std::move(lease), options);
      if (!work(call, options, guard) && losses != 1)
        report_violation("loss", call.key, fmt::format("of {}: on_lost was called {} times", name_, losses));
      release(call, options, std::move(guard));
    } catch (const LeaseLost& lost) {
      call.record(lost.what());
    }
  }

  // False: the lease was lost, and there was time to signal that.
  bool work(const Call& call, const LeaseOptions& options, const auto& guard) {
    const Checker::Holder holder(world_.checker, call, options, guard.fencing_token(),
                                 [&] { return guard.deadline(); });
    const Duration guarded_since = process_.host.monotonic_time();
    const auto expect_signal = [&] {
      call.expect_by(std::max(guard.deadline().time_since_epoch() - options.stop_before, guarded_since),
                     "the stop signal");
    };
    const std::stop_token stop = guard.stop_token();
    const std::stop_callback on_stop(stop, expect_signal);
    sleep_for(hold_time(options));
    if (one_in(16)) {
      (void)within(1s, call.key, "fenced_set",
                   [&] { return fenced_set(client_, "data:" + call.key, name_, guard.fencing_token()); });
    }
    const bool held = guard.held();
    // In steps, since one sleep could end together with a pause.
    for (int step = 0; !held && step < 5; ++step) sleep_for(2ms);
    if (!stop.stop_requested()) expect_signal();
    if (!held) world_.checker.on_lost(call, *guard.loss(), options);
    return held;
  }

  void release(const Call& call, const LeaseOptions& options, auto lease) const {
    const auto outcome = within(op_timeout_of(options), call.key, "release", [&] {
      auto last = std::move(lease);
      if (one_in(2)) return std::string_view("by its destructor");
      const ReleaseOutcome released = last.release();
      if (released != ReleaseOutcome::released && LeaseClock::now() < last.deadline())
        expect_fault(call, options, "release");
      return to_string(released);
    });
    call.record(fmt::format("release: {}", outcome));
  }

  void administer() {
    const std::string key = world_.shared_key();
    if (world_.scenario.lossy && one_in(100)) {
      world_.checker.exclusion.extend(1min);  // it may be executed late
      record_milestone(fmt::format("{} breaks {}", name_, key));
      within(1s, key, "break_lease", [&] { return client_.break_lease(key).has_value(); });
    }
    within(1s, key, "inspect or ping",
           [&] { return one_in(2) ? client_.inspect(key).has_value() : client_.ping().has_value(); });
  }

  // It may have to find out first that an idle connection is dead.
  void probe() {
    const Call call = begin("probe:" + name_);
    try {
      const LeaseGuard guard(client_, call.key, {.ttl = 3s, .wait = 2s});
    } catch (const AcquireError& error) {
      report_violation("recovery", call.key, error.what());
    }
  }

  // False: it has to wait again.
  bool take_turn() {
    Convoy& convoy = world_.convoy;
    const Call call = begin("convoy");
    const LeaseOptions options{.ttl = 3s, .wait = forever, .label = name_};
    try {
      const LeaseGuard guard(client_, call.key, options, exit_requested);
      const Checker::Holder holder(world_.checker, call, options, guard.fencing_token(),
                                   [&] { return guard.deadline(); });
      if (convoy.released_at > 0s)
        convoy.slowest_hand_over = std::max(convoy.slowest_hand_over, now() - convoy.released_at);
      if (world_.phase == World::Phase::baseline && !world_.scenario.is(Topology::quorum)) check_order(call);
      while (!convoy.moving && guard.held() && !process_.exiting) sleep_for(50ms);
      if (!convoy.moving || !guard.held()) return false;
      convoy.waiting.erase(name_);
      convoy.released_at = now();
      return true;
    } catch (const AcquireError& error) {
      call.record(error.what());
      return false;
    }
  }

  void check_order(const Call& call) const {
    for (const auto& [other, since] : world_.convoy.waiting) {
      if (call.begin - since > 5ms + 40 * world_.scenario.latency)
        report_violation("order", call.key, fmt::format("went to {} before {}", name_, other));
    }
  }

  World& world_;
  Process& process_;
  Client& client_;
  const std::string name_;
  const bool is_async_{one_in(4)}, is_impatient_{one_in(4)};
  const std::uint64_t long_hold_one_in_{one_in(3) ? 4U : 200U}, stop_one_in_{one_in(3) ? 1U : 10U};
};

ClientOptions random_client_options(World& world) {
  const Scenario& scenario = world.scenario;
  ClientOptions options{.max_connections = one_in(4) ? 1 + dice().one_of(2) : 16,
                        .quarantine = scenario.max_ttl,
                        .acks = scenario.acks,
                        .observer = one_in(3) ? std::make_shared<Observer>() : nullptr,
                        .fence_retention = scenario.fence_retention};
  if (!scenario.passwords) return options;
  const auto valid_for = one_in(2) ? std::optional(millis_between(1s, 4s)) : std::nullopt;
  options.credentials = [&provider = world.provider, valid_for](const Endpoint&) {
    sleep_for(provider.delay);
    if (provider.fails) throw std::runtime_error("the vault is sealed");
    return Credentials{.password = provider.password, .valid_for = valid_for};
  };
  return options;
}

void run_process(World& world, Process& process) {
  const std::string url = world.url(process);
  Client client(url, random_client_options(world));
  std::stop_source exit;
  std::vector<std::jthread> threads;
  for (std::size_t number = 0, count = 3 + dice().one_of(4); number < count; ++number) {
    threads.emplace_back([&, number] {
      Worker worker(world, process, client, number);
      worker.exit_requested = exit.get_token();
      number < 2 ? worker.run_convoys() : worker.run_random_calls();
    });
  }
  while (!process.exiting) sleep_for(100ms);
  exit.request_stop();
}

}  // namespace

void start_process(World& world, Process& process) {
  process.exiting = false;
  process.thread = process.host.spawn([&] { run_process(world, process); });
}

}  // namespace redlease::sim
